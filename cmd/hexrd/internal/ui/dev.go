package ui

import (
	"context"
	"net/http"
	"strings"

	"github.com/hexrdev/hexrd/client"
)

const devAuditor = "/hexr/auditor/dev"

// openDev adds what only a dev cluster's console has: the project's provisioner and the probe.
func (s *Server) openDev(ctx context.Context) (err error) {
	if tenant, _, ok := strings.Cut(s.cfg.Project, "/"); ok {
		if s.viewer.provisioner, err = s.devViewer(ctx, "/hexr/provisioner/"+tenant+"/dev"); err != nil {
			return err
		}
	}
	s.probe, err = openProbe(ctx, s.cfg.Dev)
	return err
}

func (s *Server) devViewer(ctx context.Context, id string) (*viewer, error) {
	access, err := s.cfg.Dev.Access(ctx, id, 0)
	if err != nil {
		return nil, err
	}
	return newViewer(ctx, client.Config{Addrs: access.Addrs, Socket: access.Socket, Timeout: s.cfg.Client.Timeout}, true, s.cfg.Recorder)
}

// changeViewer switches every page to another identity.
func (s *Server) changeViewer(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
	defer cancel()
	next, err := s.devViewer(ctx, r.FormValue("id"))
	if err != nil {
		s.fail(w, http.StatusBadRequest, err)
		return
	}
	s.mu.Lock()
	before := s.viewer
	s.viewer = next
	s.mu.Unlock()
	_ = before.close()
	s.goTo(w, backTo(r.FormValue("back")))
}

// backTo is the page that the viewer was on: one of four names, never an address.
func backTo(page string) string {
	if page == "cluster" || page == "activity" || page == "secrets" || page == "requests" {
		return page
	}
	return ""
}
