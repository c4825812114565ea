package ui

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/quiet"
)

const (
	defaultIdle = 15 * time.Minute
	idleCheck   = time.Second
)

// Config of a Server.
type Config struct {
	Client client.Config // whose rights the page has
	// Provisioner is a second identity of the same person, for the pages about secrets and requests. Optional.
	Provisioner *client.Config
	// Dev is the dev cluster that Client calls: its nodes can be killed and started from the page, and the
	// viewer can be somebody else. nil: it is not one.
	Dev *dev.Control
	// Project is the agent of Dev, as TENANT/AGENT, whose secrets the console opens on. Optional.
	Project string
	// ProjectAgents are Project, and the agents of that project's other environments.
	ProjectAgents []string
	// Files reads the rewritten files of an agent of Dev. Its result is never nil. Without Dev, leave it nil.
	Files func(agent string) (*envfiles.Files, error)

	Port uint16        // on loopback; 0: any
	Idle time.Duration // after which it ends; 0: 15 min

	Recorder importer.Recorder // of the changes to secrets
}

// Server serves the page to one browser of this machine.
type Server struct {
	cfg    Config
	guard  *guard
	http   *http.Server
	served chan error
	probe  *probe // nil: not a dev cluster
	scopes scopeIndex
	forms  forms
	home   *viewer // with which the console started

	mu     sync.Mutex
	viewer *viewer
}

// Open finds out who the viewer is, and begins to listen.
func Open(ctx context.Context, cfg Config) (*Server, error) {
	if cfg.Idle == 0 {
		cfg.Idle = defaultIdle
	}
	s := &Server{cfg: cfg, served: make(chan error, 1)}
	ctx = markOwn(ctx)
	var err error
	if s.viewer, err = newViewer(ctx, cfg.Client, cfg.Dev != nil, cfg.Recorder); err != nil {
		return nil, err
	}
	s.home = s.viewer
	if cfg.Provisioner != nil {
		if s.viewer.provisioner, err = newViewer(ctx, *cfg.Provisioner, false, cfg.Recorder); err != nil {
			return nil, errors.Join(err, s.viewer.close())
		}
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(cfg.Port))))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen for the browser: %w", err), s.viewer.close())
	}
	if cfg.Dev != nil {
		if err := s.openDev(ctx); err != nil {
			return nil, errors.Join(err, l.Close(), s.viewer.close())
		}
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	s.guard = newGuard(port, s.routes())
	s.http = &http.Server{
		Handler: s.guard, ReadHeaderTimeout: 5 * time.Second, MaxHeaderBytes: 64 << 10,
		ErrorLog:    quiet.HTTPServer(nil),
		BaseContext: func(net.Listener) context.Context { return context.WithoutCancel(ctx) },
	}
	go func() { s.served <- s.http.Serve(l) }()
	return s, nil
}

// Address is where the page is. It works once.
func (s *Server) Address() string { return s.guard.address() }

// Wait returns when ctx ends. If nobody uses the page for long enough, Wait ends the page, calls ended, and goes on waiting. So the
// server keeps its port: another user who took it would get the next value that is sent from the old tab.
func (s *Server) Wait(ctx context.Context, ended func()) error {
	tick := time.NewTicker(min(idleCheck, s.cfg.Idle))
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if s.guard.idle() < s.cfg.Idle {
				continue
			}
			tick.Stop()
			_ = s.endPage() // it only closes connections
			ended()
		case err := <-s.served:
			s.served <- err // for Close
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// Close ends the page and all that it does.
func (s *Server) Close() error {
	err := s.http.Close()
	if served := <-s.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return errors.Join(err, s.endPage())
}

// endPage shuts the browser out, and closes the connections to the cluster. A second call does nothing.
func (s *Server) endPage() (err error) {
	if s.guard.ended.Swap(true) {
		return nil
	}
	if s.probe != nil {
		err = s.probe.close()
	}
	return errors.Join(err, s.switchTo(s.home), s.home.close())
}

func (s *Server) current() *viewer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.viewer
}

func (s *Server) showStart(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Project != "" {
		s.showSecrets(w, r)
		return
	}
	s.showCluster(w, r)
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", http.FileServerFS(assets))
	mux.HandleFunc("GET /{$}", s.showStart)
	mux.HandleFunc("GET /cluster", s.showCluster)
	mux.HandleFunc("GET /"+livePrefix+"nodes", s.showNodes)
	mux.HandleFunc("GET /activity", s.showActivity)
	mux.HandleFunc("GET /"+livePrefix+"activity", s.showAccesses)
	mux.HandleFunc("GET /activity/{index}", s.showAccess)
	mux.HandleFunc("GET /activity/{index}/proof", s.proveAccess)
	mux.HandleFunc("GET /secrets", s.showSecrets)
	mux.HandleFunc("GET /secret", s.showSecret)
	mux.HandleFunc("POST /secret/put", s.submit(action{fromSecrets, s.newSecret}))
	mux.HandleFunc("POST /secret/{change}", s.submit(action{fromSecret, s.changeSecret}))
	mux.HandleFunc("GET /requests", s.showRequests)
	mux.HandleFunc("GET /"+livePrefix+"requests", s.showRequests)
	mux.HandleFunc("GET /"+livePrefix+"count", s.countRequests)
	mux.HandleFunc("POST /requests/{change}", s.submit(action{fromRequests, s.changeRequest}))
	if s.cfg.Dev != nil {
		mux.HandleFunc("GET /"+livePrefix+"probe", s.showProbe)
		mux.HandleFunc("POST /probe", s.submit(action{fromCluster, s.switchProbe}))
		mux.HandleFunc("POST /nodes/{act}", s.submit(action{fromCluster, s.actOnNode}))
		mux.HandleFunc("POST /viewer", s.submit(action{fromMenu, s.changeViewer}))
	}
	return mux
}
