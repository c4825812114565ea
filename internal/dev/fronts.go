package dev

import (
	"context"
	"net/http"

	"github.com/hexrdev/hexrd/internal/localstate"
)

// FrontStatus describes a project's lasting front.
type FrontStatus struct {
	Vars  map[string]string `json:"vars,omitempty"`  // of a front for containers
	Notes string            `json:"notes,omitempty"` // lines for the user, since the last status
	Route string            `json:"route"`           // a digest of the proxy and CAs that it uses
	Bound []string          `json:"bound,omitempty"` // HOST:PORT of its keys' HTTPS services
	// Failure says why the front does not serve.
	Failure string `json:"failure,omitempty"`
}

// Fronts has a directory for each lasting front.
func (l Layout) Fronts() string { return localstate.Fronts.Path(l.Dir) }

// SyncFront opens, updates or closes a front, so that it matches its directory in Layout.Fronts and its agent's secrets.
func (c *Control) SyncFront(ctx context.Context, name string) (status FrontStatus, err error) {
	err = c.call(ctx, http.MethodPost, "/front", name, &status)
	return status, err
}
