package main

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
	"github.com/hexrdev/hexrd/internal/dev"
)

// agentNameEnv makes the Python SDK use that agent's role main outside @hexr_agent, instead of refusing to choose a role.
const agentNameEnv = "HEXR_AGENT_NAME"

// devRun chooses the identity of a `hexrd run` in the dev cluster, and remembers the project of an import.
type devRun struct {
	workplace
	cmd    *cobra.Command
	as     string // --as, and then the chosen identities
	wanted *program.Config

	added      *dev.Project // by this run
	hadSecrets bool         // its agent, before the import
}

// enter makes this process an agent of the dev cluster, if --as asks for one or no cluster is configured.
func (r *devRun) enter(ctx context.Context, command []string) (err error) {
	switch {
	case !isConfigured(r.cmd):
	case r.as == "":
		return nil
	case calledDevDir(r.cmd) == "":
		return usageError(errors.New("--as works only with the dev cluster; here the SPIFFE Workload API determines the program's identity"))
	default:
		return enterDev(r.cmd, withMain(r.as))
	}
	if r.workplace, err = loadWorkplace(); err != nil {
		return err
	}
	if r.control, err = findOrStart(r.cmd, devDir()); err != nil {
		return err
	}
	if r.wanted.Dotenv == nil {
		return r.choose(ctx, command, r.nearest())
	}
	// The claim comes before the secrets, so that no other directory can get them meanwhile.
	return dev.UpdateProjects(ctx, devDir(), func(latest dev.Projects) (dev.Projects, error) {
		r.projects = latest
		if err := r.choose(ctx, command, latest.At(r.dir)); err != nil { // an import in a subdirectory starts a new project
			return nil, err
		}
		return r.remember(ctx)
	})
}

// choose takes the identity from --as, the program's source or the directory, and applies a remembered --proxy.
func (r *devRun) choose(ctx context.Context, command []string, projects dev.Projects) (err error) {
	if r.as == "" {
		var why string
		if r.as, why, err = r.programAgent(ctx, command, projects); err != nil {
			return err
		}
		r.cmd.PrintErrf("hexrd: running as agent %s, %s\n", r.as, why)
		if strings.Contains(r.as, ",") && os.Getenv(agentNameEnv) == "" {
			_ = os.Setenv(agentNameEnv, path.Base(agentOf(r.as))) // it fails only for an invalid name
		}
	}
	if p, found := r.nearest().Of(agentOf(r.as)); found && !r.cmd.Flag("proxy").Changed {
		r.wanted.Proxy = p.Proxy
	}
	return enterDev(r.cmd, withMain(r.as))
}

// withMain adds the role main to several roles of one agent. Calls that name no role are then not attributed to one of the others.
func withMain(as string) string {
	ids, agent := strings.Split(as, ","), agentOf(as)
	isNoOtherRole := func(id string) bool { return agentOf(id) != agent || id == agent || path.Base(id) == "main" }
	if len(ids) == 1 || agent == "" || slices.ContainsFunc(ids, isNoOtherRole) {
		return as
	}
	return as + "," + agent
}

// remember returns the projects with this import's, and tells the user what changed.
func (r *devRun) remember(ctx context.Context) (_ dev.Projects, err error) {
	p, here := dev.Project{Dir: r.dir, Agent: agentOf(r.as), Proxy: r.wanted.Proxy}, r.projects.At(r.dir)
	if len(here) > 0 && p.Agent != "" && here[0].Agent != p.Agent {
		r.cmd.PrintErrf("hexrd: this directory's default agent stays %s, so add --agent %s to commands such as `hexrd put`\n", here[0].Agent, p.Agent)
	}
	if p.Dir == "" || p.Agent == "" || slices.Contains(here, p) {
		return r.projects, nil
	}
	if _, known := here.Of(p.Agent); !known {
		if r.hadSecrets, err = r.hasSecrets(ctx, p.Agent); err != nil {
			return nil, err
		}
		r.added = &p
	}
	if _, claimed := r.projects.Of(p.Agent); r.hadSecrets && !claimed {
		r.cmd.PrintErrf("hexrd: this directory claims the existing agent %s and its secrets. Other directories now need --as %[1]s\n", p.Agent)
	}
	what := p.Agent
	if p.Proxy {
		what += " and --proxy"
	}
	r.cmd.PrintErrf("hexrd: remembering %s for this directory\n", what)
	return r.projects.With(p), nil
}

// abandon forgets the new project of a run that failed, unless the run stored its agent's first secrets.
func (r *devRun) abandon(ctx context.Context) error {
	if r.added == nil {
		return nil
	}
	if stored, err := r.hasSecrets(ctx, r.added.Agent); err != nil || stored && !r.hadSecrets {
		return err
	}
	r.cmd.PrintErrf("hexrd: %s is not remembered, because this run failed\n", r.added.Agent)
	return dev.UpdateProjects(ctx, devDir(), func(latest dev.Projects) (dev.Projects, error) { return latest.Without(*r.added), nil })
}
