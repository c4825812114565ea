package server

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// TestLevelMigration runs each scenario for a minute of simulated time. test/compat migrates real clusters.
func TestLevelMigration(t *testing.T) {
	silent, lost := refusal.UpgradeNeeded.With("start or remove n3"), errors.New("the entry was lost")
	for name, c := range map[string]struct {
		level             uint32
		follows           bool
		surveys, records  []error // the results of the first attempts; later ones succeed
		wantLevel         uint32
		entries, warnings int
	}{
		"level 0":               {wantLevel: 3, entries: 1},
		"level 2":               {level: 2, wantLevel: 3, entries: 1},
		"level 3":               {level: 3, wantLevel: 3},
		"a follower":            {follows: true},
		"a member is down":      {surveys: []error{silent, silent, silent}, wantLevel: 3, entries: 1, warnings: 1},
		"the node is not ready": {surveys: []error{refusal.NoLeader}, wantLevel: 3, entries: 1},
		"two kinds of failure":  {surveys: []error{silent}, records: []error{lost, lost}, wantLevel: 3, entries: 1, warnings: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				entries := 0
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				levelMigration{
					level: func() uint32 { return c.level },
					leads: func() bool { return !c.follows },
					prepare: func(_ context.Context, level uint32) (*fsmpb.Access, error) {
						if err := nextError(&c.surveys); err != nil {
							return nil, err
						}
						return &fsmpb.Access{Op: &fsmpb.Access_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level}}}, nil
					},
					record: func(_ context.Context, a *fsmpb.Access) error {
						err := nextError(&c.records)
						if err == nil {
							c.level, entries = a.GetRaiseLevel().GetLevel(), entries+1
						}
						return err
					},
					log: slog.New(slog.NewTextHandler(&log, nil)),
				}.run(ctx)
				if c.level != c.wantLevel || entries != c.entries || strings.Count(log.String(), "WARN") != c.warnings {
					t.Errorf("level %d after %d entries, with the log:\n%s", c.level, entries, &log)
				}
				if returned := ctx.Err() == nil; returned != (c.level == 3) {
					t.Errorf("at level %d, the job returned by itself: %t", c.level, returned)
				}
			})
		})
	}
}

// nextError removes and returns the first error, or nil if there is none.
func nextError(errs *[]error) (err error) {
	if len(*errs) > 0 {
		err, *errs = (*errs)[0], (*errs)[1:]
	}
	return err
}
