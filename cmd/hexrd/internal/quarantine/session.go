package quarantine

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/durable"
)

// lookBack is how far Begin searches for the agent's latest row. A run has just caused one, by listing its secrets.
const lookBack = 10 * time.Second

// Session is one sandbox's use of an agent's identity.
type Session struct {
	file    file
	first   uint64 // audit row
	running io.Closer
}

// Begin holds what an agent writes from now on. The sandbox must lose its way to the cluster before Close, or when this process dies.
func Begin(ctx context.Context, devDir string, agent hexrv1.ID) (*Session, error) {
	s := &Session{file: fileOf(devDir, agent)}
	if !s.file.exists() {
		if err := durable.MakeDir(filepath.Dir(s.file.name)); err != nil {
			return nil, err
		}
	}
	_, err := s.file.update(ctx, func(l *ledger) (err error) {
		if !l.Open {
			l.Next = 0
			if time.Since(l.Since).Abs() > lookBack {
				l.Since = time.Now().Add(-lookBack)
			}
		}
		if err := s.file.readAudit(ctx, l); err != nil {
			return err
		}
		l.Open, s.first = true, l.Next
		s.running, err = durable.LockShared(s.file.running())
		return err
	})
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Report returns a line about what the agent has changed since Begin, if anything. If none of the program's puts can still be on
// its way, set drained. The agent's later writes are then not held, unless it has another sandbox.
func (s *Session) Report(ctx context.Context, drained bool) []string {
	if drained {
		s.Close()
	}
	l, err := s.file.update(ctx, func(l *ledger) error { return s.file.settle(ctx, l) })
	if err != nil {
		return []string{fmt.Sprintf("warning: could not %v", err)}
	}
	if changes := l.changesFrom(s.first); changes != "" {
		return []string{fmt.Sprintf("while the sandbox ran, %s %s", s.file.agent, changes)}
	}
	return nil
}

// Close marks the sandbox as exited.
func (s *Session) Close() {
	if s.running != nil {
		_ = s.running.Close()
		s.running = nil
	}
}
