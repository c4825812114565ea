package node

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/uncached"
	"github.com/hexrdev/hexrd/store"
)

const (
	scrubDelay    = time.Minute // after a start
	scrubInterval = 24 * time.Hour
	scrubRate     = 8 << 20 // bytes a second, so 10 GiB take 21 minutes
)

// scrubber looks for damage that nobody reads, so that an operator can replace this disk while the other nodes are healthy. It only
// reports: if a finding stopped the node, the first scrub after an upgrade could stop a majority.
type scrubber struct {
	store    *store.Store
	others   []fileCheck
	findings *findings
	log      *slog.Logger
}

// fileCheck checks small files that the next start needs.
type fileCheck struct {
	name  string // within the data directory
	check func(context.Context) error
}

func (n *Node) newScrubber() scrubber {
	return scrubber{store: n.store, findings: n.findings, log: n.cfg.Logger, others: []fileCheck{
		{snapshotsDir, n.snapshots.scrubNewest},
		{filepath.Join(raftDir, "stable.db"), n.raftLog.ScrubVotes},
		{"keyring", n.cfg.ScrubKeys},
	}}
}

func (s scrubber) run(ctx context.Context) {
	for pause := scrubDelay; sleep.For(ctx, fault.ScrubPause(pause)); pause = scrubInterval {
		if err := s.scrub(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("the scrub could not check all files; will retry in a day", "error", err)
		}
	}
}

// scrub checks everything once. It returns an error only if it could not look.
func (s scrubber) scrub(ctx context.Context) error {
	began := time.Now()
	for _, file := range s.others {
		if err := file.check(ctx); uncached.Inconclusive(err) {
			return err
		} else if err != nil {
			s.findings.add(file.name, err)
		}
	}
	if err := s.store.Scrub(ctx, scrubRate, s.findings.add); err != nil {
		return err
	}
	s.findings.scrubEnded(began)
	return nil
}
