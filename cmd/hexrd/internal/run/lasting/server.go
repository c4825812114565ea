package lasting

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/hexrdev/hexrd/internal/dev"
)

// Server keeps the lasting fronts of a dev cluster open. It is safe for concurrent use.
type Server struct {
	layout dev.Layout
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu      sync.Mutex
	keepers map[string]*keeper
}

// NewServer returns a server for the dev cluster in an absolute directory. It serves until ctx ends or Close is called.
func NewServer(ctx context.Context, devDir string) *Server {
	s := &Server{layout: dev.Layout{Dir: devDir}, keepers: map[string]*keeper{}}
	s.ctx, s.cancel = context.WithCancel(ctx)
	return s
}

// Resume opens the existing fronts in the background. Call it once the cluster is ready.
func (s *Server) Resume() {
	entries, _ := os.ReadDir(s.layout.Fronts()) // most clusters have none
	for _, entry := range entries {
		s.keeperOf(entry.Name())
	}
}

func (s *Server) keeperOf(name string) *keeper {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keepers[name] == nil && s.ctx.Err() == nil {
		k := &keeper{devDir: s.layout.Dir, dir: Dir(filepath.Join(s.layout.Fronts(), name)), requests: make(chan chan<- dev.FrontStatus)}
		s.keepers[name] = k
		s.tasks.Go(func() { k.run(s.ctx) })
	}
	return s.keepers[name]
}

// Sync is dev.Config.SyncFront.
func (s *Server) Sync(ctx context.Context, name string) (dev.FrontStatus, error) {
	if k := s.keeperOf(filepath.Base(name)); k != nil {
		reply := make(chan dev.FrontStatus, 1)
		select {
		case k.requests <- reply:
			return <-reply, nil // within syncTimeout
		case <-ctx.Done():
		case <-s.ctx.Done():
		}
	}
	return dev.FrontStatus{}, errors.New("the dev cluster is stopping")
}

// Close closes the fronts and waits for them.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.tasks.Wait()
}
