package main

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

const (
	projectOperator = "/hexr/operator/dev"
	projectAuditor  = "/hexr/auditor/dev"
)

// projectCall is a command that runs in a remembered project.
type projectCall struct {
	workplace
	cmd   *cobra.Command
	agent string
}

// identityChooser returns what picks the command's identity, or nil if the command does not work on projects.
func (p *projectCall) identityChooser() func(context.Context) (string, error) {
	always := func(id string) func(context.Context) (string, error) {
		return func(context.Context) (string, error) { return id, nil }
	}
	switch strings.TrimPrefix(p.cmd.CommandPath(), "hexrd ") {
	case "get", "whoami", "cloud token", "request create":
		return func(context.Context) (string, error) { return p.reader(), nil }
	case "list", "describe", "versions", "watch":
		return p.lister
	case "put", "rotate", "delete", "undelete", "destroy":
		return p.writer
	case "connect", "cloud put", "request list", "request approve", "request deny":
		return p.provisioner
	case "audit query", "audit tail", "audit summary", "audit verify", "audit checkpoint", "audit prove", "audit key", "audit archive", "audit ship":
		return always(projectAuditor)
	case "status":
		return always(projectOperator)
	case "ui":
		return always(devOperator)
	}
	return nil
}

// enterProject points a command at the dev cluster, with the identity that it needs. It does nothing if a cluster is
// configured, or outside a remembered project.
func enterProject(cmd *cobra.Command) (err error) {
	ctx, p := cmd.Context(), &projectCall{cmd: cmd}
	choose := p.identityChooser()
	if choose == nil || isConfigured(cmd) {
		return nil
	}
	if p.workplace, err = loadWorkplace(); err != nil || len(p.nearest()) == 0 {
		return err
	}
	if p.control, err = findOrStart(cmd, devDir()); err != nil {
		return err
	}
	if p.agent, _, err = p.defaultAgent(ctx, p.nearest()); err != nil {
		return err
	}
	id, err := choose(ctx)
	if err != nil {
		return err
	}
	class := "agent"
	if rest, isStaff := strings.CutPrefix(id, "/hexr/"); isStaff {
		class, _, _ = strings.Cut(rest, "/")
	}
	cmd.PrintErrf("hexrd: using the dev cluster and project %s, as %s\n", p.agent, class)
	cmd.SetContext(context.WithValue(ctx, projectKey{}, p.agent))
	return enterDev(cmd, id)
}

type projectKey struct{}

// projectOf returns the agent that enterProject chose, or "".
func projectOf(cmd *cobra.Command) string {
	agent, _ := cmd.Context().Value(projectKey{}).(string)
	return agent
}

// flag returns a flag's value, or "" if the command has no such flag.
func (p *projectCall) flag(name string) string {
	value, _ := p.cmd.Flags().GetString(name)
	return value
}

// owner returns the agent or tenant whose secrets the command names.
func (p *projectCall) owner() string {
	return cmp.Or(p.flag("agent"), p.flag("tenant"), agentOf(p.flag("scope")), p.agent)
}

// reader is the project's agent, in the role that --scope names. No other role may read that scope.
func (p *projectCall) reader() string {
	scope := p.flag("scope")
	role := scope[strings.LastIndex(scope, "/")+1:]
	if role == "" || notInNames.MatchString(role) || p.owner() != p.agent {
		return p.agent
	}
	return p.agent + "/" + role
}

// lister is the agent, which sees what its program gets, unless a flag names another owner.
func (p *projectCall) lister(context.Context) (string, error) {
	if p.owner() != p.agent {
		return projectOperator, nil
	}
	return p.reader(), nil
}

// writer is the agent if it may make the change. After a provisioner's put, the program could no longer update its own secret.
func (p *projectCall) writer(ctx context.Context) (string, error) {
	if p.owner() != p.agent || p.flag("broker") != "" || p.flag("canary") != "" {
		return p.provisioner(ctx)
	}
	c, err := p.control.Client(ctx, p.agent)
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	path, scopes := p.cmd.Flags().Arg(0), []string{""}
	if scope := p.flag("scope"); scope != "" {
		scopes = append(scopes, scope)
	}
	for _, scope := range scopes {
		for s, err := range c.List(ctx, client.ListOptions{Prefix: path, Scope: scope, IncludeDeleted: true}) {
			// An agent that can't list may be blocked. If the cause is another, the command's own call reports it.
			if err != nil || s.GetPath() == path && (s.GetByProvisioner() || s.GetBinding() != nil) {
				return p.provisioner(ctx)
			}
		}
	}
	return p.agent, nil
}

func (p *projectCall) provisioner(context.Context) (string, error) {
	tenant, _, _ := strings.Cut(p.owner(), "/")
	return "/hexr/provisioner/" + tenant + "/dev", nil
}

// showsRow reports whether an audit command includes a row. In a project, those are the calls of its agent and the calls on its
// secrets, unless --caller selects others.
func showsRow(cmd *cobra.Command, r *hexrv1.AuditRow) bool {
	agent := projectOf(cmd)
	return agent == "" || cmd.Flags().Changed("caller") ||
		agentOf(cmp.Or(r.GetTakenFor(), r.GetCaller())) == agent || agentOf(r.GetScope()) == agent
}
