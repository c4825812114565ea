package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// capped is brokered without its final use. After a clock fault, log time can stand still in a window whose cap is reached.
type capped struct{ workload }

// addCap has an agent's roles use a capped key faster than they may, each through its own broker.
func (l *Load) addCap(ctx context.Context, broker, provisioner *Session, roles []*Session) error {
	key := brokered{provisioner: provisioner, path: history.CappedPath, values: new(atomic.Uint64)}
	if first := key.put(ctx, rand.New(rand.NewPCG(l.Seed, 91)), nil, len(l.workers)); first.Outcome != history.OK {
		return fmt.Errorf("put the key: %s", first.Reason)
	}
	c, err := provisioner.any(ctx)
	if err != nil {
		return err
	}
	_, err = c.SetLimit(ctx, key.path, client.LimitOptions{Scope: brokeredScope, Requests: new(uint64(history.CapPerSecond)), Per: "second"})
	if err != nil {
		return err
	}
	for _, role := range roles {
		w := key
		w.agent = role
		if w.sidecar, err = openSidecar(ctx, role, broker); err != nil {
			return err
		}
		l.employ(w.sidecar, 1)
		l.employ(capped{&w}, 1)
	}
	return nil
}
