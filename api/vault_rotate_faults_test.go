package api_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/server"
)

// In these tests the service has taken the new password already, so the rotation holds its only copy.

// TestRotatorIsInterrupted: SIGTERM or a deadline leaves the staged version to the next rotator, as kill -9 does.
func TestRotatorIsInterrupted(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	bot := node.Client(botPath)
	node.put(bot, "k", "")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err := bot.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("second"), Lease: time.Second, Verify: func(ctx context.Context, _ client.Secret) error {
		interrupt()
		return ctx.Err()
	}})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if _, err := unlessRotating(t, func() (client.Rotated, error) {
		return bot.Rotate(t.Context(), "k", client.RotateOptions{Generate: fixed("third")})
	}); err != nil {
		t.Fatal(err)
	}
	node.reads(bot, "second", 0)
}

// TestRotatorIsThrottled: other calls of the agent use up its rate before the value is staged.
func TestRotatorIsThrottled(t *testing.T) {
	t.Parallel()
	l := newLimited(t)
	bot := l.Client(botPath)
	l.put(bot, "k", "")
	l.set("rate_per_second", "1", "rate_burst", "5")
	_, err := bot.Rotate(t.Context(), "k", client.RotateOptions{Generate: func(ctx context.Context) ([]byte, error) {
		testcluster.Until(t, "the rate to be used up", func() bool {
			_, err := bot.Get(ctx, "k")
			return errors.Is(err, client.ErrThrottled)
		})
		return []byte("second"), nil
	}})
	if err != nil {
		t.Fatal(err)
	}
}

// TestRotationEndsOnALowDisk: the node refuses to renew the lease, but nobody else has taken it.
func TestRotationEndsOnALowDisk(t *testing.T) {
	t.Parallel()
	disk := newSmallDisk(t, 128)
	node := startNode(t, func(_ string, c *server.Config) { c.DataDir = filepath.Join(disk.dir, "data") })
	bot := node.Client(botPath)
	node.put(bot, "k", "")
	_, err := bot.Rotate(t.Context(), "k", client.RotateOptions{Generate: fixed("second"), Lease: time.Second, Verify: func(context.Context, client.Secret) error {
		disk.leave(4)
		testcluster.Until(t, "a renewal to be refused", func() bool { return strings.Contains(node.Metrics("n1"), `answer="DISK_LOW"`) })
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	node.reads(bot, "second", 0)
}
