package ui

import (
	"context"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
)

const (
	devOperator = "/hexr/operator/dev"
	devAuditor  = "/hexr/auditor/dev"
)

// devProvisioner returns the provisioner of an agent's tenant. As in a project's commands, the user is dev.
func devProvisioner(agent string) string {
	tenant, _, _ := strings.Cut(agent, "/")
	return "/hexr/provisioner/" + tenant + "/dev"
}

// openDev adds what only a dev cluster's console has: the project's provisioner and the probe.
func (s *Server) openDev(ctx context.Context) (err error) {
	if s.cfg.Project != "" {
		if s.home.provisioner, err = s.devViewer(ctx, devProvisioner(s.cfg.Project)); err != nil {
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

// choices are the identities that the menu offers. Without a project, they cover the tenant in the examples of `hexrd dev`, and the one
// that `hexrd run` uses.
func (s *Server) choices() []string {
	if s.cfg.Project == "" {
		return []string{devOperator, devAuditor, devProvisioner("acme"), "acme/my-agent", devProvisioner("dev")}
	}
	return append([]string{devOperator, devAuditor, devProvisioner(s.cfg.Project)}, s.cfg.ProjectAgents...)
}

// changeViewer switches every page to another identity. Without one, it returns to the view that the console started with.
func (s *Server) changeViewer(ctx context.Context, f form) (page, done string, err error) {
	next := s.home
	if id := f.text("id"); id != "" {
		if next, err = s.devViewer(ctx, id); err != nil {
			return "", "", fieldError{"id", "Other identity", err}
		}
		next.choice = id
	}
	_ = s.switchTo(next) // it only closes connections
	return fromMenu(f), "", nil
}

// switchTo makes next the viewer, and closes the one before, unless that is home.
func (s *Server) switchTo(next *viewer) error {
	s.mu.Lock()
	before := s.viewer
	s.viewer = next
	s.mu.Unlock()
	if before == s.home {
		return nil
	}
	return before.close()
}

// fromMenu is the page that the viewer was on: one of a few names, never an address. Another identity may not see the same secret or access.
func fromMenu(f form) string {
	if slices.Contains([]string{"cluster", "activity", "secrets", "requests"}, f.Get("back")) {
		return f.Get("back")
	}
	return map[string]string{"secret": "secrets", "access": "activity"}[f.Get("back")]
}
