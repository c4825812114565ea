package node

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

// keepTime makes an idle leader append an empty entry now and then, to advance the cluster's time. Accesses carry the cluster's time
// as their node last saw it, and are refused as stale if that is too old.
func (b *leaderBatcher) keepTime(ctx context.Context) {
	tick := time.NewTicker(b.cfg.Limits.IdleInterval / 2)
	defer tick.Stop()
	for {
		leaderChanged := b.members.leaderChanged.Next()
		select {
		case <-tick.C:
		case <-leaderChanged: // a cluster that was down goes on with the current time
		case <-ctx.Done():
			return
		}
		if !b.members.Leads() || b.store.State().TrustDomain == "" {
			continue
		}
		if b.cfg.Now().UnixNano()-b.store.State().Time > int64(b.cfg.Limits.IdleInterval) {
			b.appendEmpty()
		}
	}
}

// appendEmpty appends an entry without accesses, if it can.
func (b *leaderBatcher) appendEmpty() {
	ctx := b.tasks.Context()
	b.members.appends.inTurn(ctx, func(t turn) {
		now, err := b.clock.time(ctx, false)
		if err != nil {
			return
		}
		data, err := proto.Marshal(b.newEntry(now.UnixNano()))
		if err != nil {
			return
		}
		_ = raftfix.Wait(ctx, t.apply(data)) // the next round tries again
	})
}
