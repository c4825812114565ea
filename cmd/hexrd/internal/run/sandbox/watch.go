package sandbox

import (
	"context"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
)

// reportTimeout bounds how long an exit waits for the cluster.
const reportTimeout = 15 * time.Second

// watches follow what a program can leave behind for a run outside.
type watches struct {
	secrets  []*quarantine.Session // of each agent whose identity the program has
	settings *settingsWatch
}

func (w *watches) begin(ctx context.Context, p *Plan) (err error) {
	if p.Workload != "" {
		for _, agent := range p.Occupant.Agents {
			session, err := quarantine.Begin(ctx, p.Occupant.DevDir, agent)
			if err != nil {
				return err
			}
			w.secrets = append(w.secrets, session)
		}
	}
	w.settings, err = watchSettings(p.Project, p.WorkDir, p.Hooks)
	return err
}

// report follows the program's exit. drained says that none of its calls can still reach the cluster.
func (w *watches) report(ctx context.Context, drained bool) (lines []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	for _, session := range w.secrets {
		lines = append(lines, session.Report(ctx, drained)...)
	}
	return append(lines, w.settings.before.warning("while the sandbox ran")...)
}

func (w *watches) close() {
	for _, session := range w.secrets {
		session.Close()
	}
	if w.settings != nil {
		w.settings.Close()
	}
}
