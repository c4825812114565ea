package server

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// baseLevel is the feature level that clients and brokers rely on without asking. It must not exceed the highest level of the
	// last release, or the migration would prevent a rollback to that release.
	baseLevel = 3

	migrationInterval = 500 * time.Millisecond
	migrationTimeout  = 10 * time.Second // of one attempt
)

// levelMigration raises a cluster whose data has a lower feature level to baseLevel, once every member supports that level.
// The audit row names the leader as its caller. Higher levels are left to `hexrd upgrade finish`.
type levelMigration struct {
	level   func() uint32                                        // the cluster's, as far as this node has applied the log
	leads   func() bool                                          // whether this node is the leader
	prepare func(context.Context, uint32) (*fsmpb.Access, error) // api.Server.PrepareRaise
	record  func(context.Context, *fsmpb.Access) error           // puts an access through the log in this node's name
	log     *slog.Logger
}

// run works while this node leads, and returns once the cluster has baseLevel or ctx ends. It logs a failure once, however often
// that failure repeats.
func (m levelMigration) run(ctx context.Context) {
	logged := ""
	for sleep.For(ctx, migrationInterval) && m.level() < baseLevel {
		if !m.leads() {
			continue
		}
		err := m.raise(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, refusal.NoLeader) || err.Error() == logged {
			continue
		}
		logged = err.Error()
		m.log.Warn("could not raise the cluster's feature level; will retry", "to", baseLevel, "error", err)
	}
}

func (m levelMigration) raise(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, migrationTimeout)
	defer cancel()
	from := m.level()
	access, err := m.prepare(ctx, baseLevel)
	if access == nil {
		return err
	}
	if err := m.record(ctx, access); err != nil {
		return err
	}
	m.log.Info("raised the cluster's feature level", "from", from, "to", baseLevel)
	return nil
}
