package sandbox

import (
	"context"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
)

// reportTimeout bounds how long an exit waits for the cluster.
const reportTimeout = 15 * time.Second

// A watch follows something that a program can leave behind for a run outside.
type watch interface {
	Report(context.Context) []string // after the program has exited
	Close()
}

// beginWatches watches the project's settings, and the secrets of each agent whose identity the program has.
func (h *Host) beginWatches(ctx context.Context) error {
	p := h.plan
	if p.Workload != "" {
		for _, agent := range p.Occupant.Agents {
			session, err := quarantine.Begin(ctx, p.Occupant.DevDir, agent)
			if err != nil {
				return err
			}
			h.watches = append(h.watches, session)
		}
	}
	settings, err := watchSettings(p.Project, p.WorkDir, p.Hooks)
	if err == nil {
		h.watches = append(h.watches, settings)
	}
	return err
}

func (h *Host) reportWatches(ctx context.Context) (lines []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	for _, w := range h.watches {
		lines = append(lines, w.Report(ctx)...)
	}
	return lines
}
