package server

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/server/keyring"
)

const (
	leaveTimeout = time.Minute
	// adminGrace is how long requests may go on after the node has begun to end.
	adminGrace = 5 * time.Second
)

// admin serves whoever runs this machine: metrics, profiles, leave, recover, OIDC issuers, and what opens the
// node, over a unix socket of mode 0600.
type admin struct {
	server *http.Server
	done   chan struct{}
}

func openAdmin(ctx context.Context, socket string, h http.Handler, log *slog.Logger) (*admin, error) {
	l, err := unixsocket.Listen(ctx, socket, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open admin socket: %w", err)
	}
	a := &admin{done: make(chan struct{}), server: &http.Server{
		Handler: h, ReadHeaderTimeout: headerTimeout, MaxHeaderBytes: maxHeader,
		ErrorLog: quiet.HTTPServer(log),
	}}
	go func() {
		defer close(a.done)
		_ = a.server.Serve(l)
	}()
	return a, nil
}

func adminHandler(r *prometheus.Registry, st *status, leave func(context.Context) error, releaseFiles, addIssuer http.HandlerFunc, u *keyring.Unsealing) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(r, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		if ok, why := st.Healthy(); !ok {
			http.Error(w, why, http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, r *http.Request) { // for the warnings of `hexrd leave`
		_ = json.NewEncoder(w).Encode(map[string]any{"node": st.nodeID, "members": st.Members(r.Context())})
	})
	mux.HandleFunc("POST /leave", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), leaveTimeout)
		defer cancel()
		if err := leave(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.Handle("POST /release-files", releaseFiles)
	mux.Handle("POST /oidc", addIssuer)
	handleUnsealing(mux, u)
	return mux
}

// close lets running requests end first: `hexrd leave` makes the node end, and still needs its answer.
func (a *admin) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, adminGrace)
	defer cancel()
	if a.server.Shutdown(ctx) != nil {
		_ = a.server.Close()
	}
	<-a.done
}
