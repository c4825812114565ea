package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const enterTimeout = 60 * time.Second

// Self is this node's own place in raft's configuration: it enters, and notices that it was removed.
type Self struct{ Config }

// Enter gets a node that was admitted into raft's configuration, as a non-voter. It asks the
// nodes at these addresses until one does it or refuses for good.
func (s Self) Enter(ctx context.Context, addrs []string) error {
	ctx, cancel := context.WithTimeout(ctx, enterTimeout)
	defer cancel()
	req := &clusterpb.EnterRequest{Address: s.Address}
	for {
		var last error
		for _, addr := range addrs {
			err := followLeader("", addr, func(id, addr string) error { return s.Peers.Enter(ctx, id, addr, req) })
			if err == nil {
				return nil
			}
			if isFinal(err) {
				return fmt.Errorf("join: %w", err)
			}
			last = fmt.Errorf("%s: %w", addr, err)
		}
		if !sleep.For(ctx, retryPause) {
			return fmt.Errorf("join: %w; the last attempt: %w", ctx.Err(), last)
		}
	}
}

// followLeader asks one node, and then the leader if that node names it in its refusal.
func followLeader(id, addr string, ask func(id, addr string) error) error {
	err := ask(id, addr)
	var refused *refusal.Error
	if errors.As(err, &refused) && refused.LeaderAddress != "" {
		return ask(refused.LeaderID, refused.LeaderAddress)
	}
	return err
}
