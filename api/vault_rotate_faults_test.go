package api_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// In these tests the service has taken the new password already, so the rotation holds its only copy.

// TestRotatorIsInterrupted: SIGTERM or a deadline leaves the staged version to the next rotator, as kill -9 does.
func TestRotatorIsInterrupted(t *testing.T) {
	testpace.Costly(t)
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

// TestUntestedValueStaysStaged: the service may have the value, so only a verdict or another value destroys it.
func TestUntestedValueStaysStaged(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	node.put(node.Client(botPath), "k", "")
	provisioner, scope := node.Client("/hexr/provisioner/acme/ci"), "spiffe://hexr.cloud/agent/acme/bot/*"
	failure := errors.New("no value")
	for _, step := range []struct {
		o    client.RotateOptions
		want error
	}{
		{client.RotateOptions{Generate: fixed("in use"), Verify: func(context.Context, client.Secret) error {
			return &client.Error{Code: codes.Unavailable} // of a call inside the test
		}}, client.ErrUnavailable},
		{client.RotateOptions{Generate: func(context.Context) ([]byte, error) { return nil, failure }}, failure}, // it can't read the staged one
	} {
		step.o.Scope, step.o.Lease = scope, time.Second
		if _, err := unlessRotating(t, func() (client.Rotated, error) { return provisioner.Rotate(t.Context(), "k", step.o) }); !errors.Is(err, step.want) {
			t.Fatal(err)
		}
		all, err := provisioner.Versions(t.Context(), "k", scope)
		if err != nil || !slices.ContainsFunc(all.GetVersions(), (*hexrv1.VersionInfo).GetPending) {
			t.Fatalf("after %q the staged value is gone: %v", step.want, err)
		}
	}
}

// TestRotatorIsThrottled: other calls of the agent use up its rate before the value is staged.
func TestRotatorIsThrottled(t *testing.T) {
	testpace.Costly(t)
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
	testpace.Costly(t)
	t.Parallel()
	disk := newSmallDisk(t)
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
