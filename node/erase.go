package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/store"
)

// eraseShare bounds what erasing costs the disk: a tenth of its time, even where secrets are destroyed all
// day long.
const eraseShare = 10

// eraser removes the bytes of destroyed values from this node's files, soon after they were destroyed.
type eraser struct {
	store        *store.Store
	takeSnapshot func(context.Context) error
	interval     time.Duration
	log          *slog.Logger
}

func (e eraser) run(ctx context.Context) {
	pause := e.interval
	for sleep.For(ctx, pause) {
		begin := time.Now()
		e.erase(ctx)
		pause = max(e.interval, (eraseShare-1)*time.Since(begin))
	}
}

// erase compacts the store, and takes a snapshot that replaces an older one.
func (e eraser) erase(ctx context.Context) {
	if !e.store.Erasable() {
		return
	}
	if err := e.store.Erase(ctx); errors.Is(err, fsm.ErrCorrupt) { // the snapshots must still lose what the store has lost
		e.log.Warn("this node's files may keep destroyed values, because it is damaged; "+seeDamagedNode, "error", err)
	} else if err != nil {
		e.log.Warn("store compaction after a destroy failed; will retry", "error", err)
		return
	}
	if err := e.takeSnapshot(ctx); err != nil {
		e.log.Info("snapshot after a destroy failed; waiting for the next snapshot", "error", err)
	}
}
