package caller

import (
	"context"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/internal/dev"
)

// agentNameEnv makes the Python SDK use that agent's role main outside @hexr_agent, instead of refusing to choose a role.
const agentNameEnv = "HEXR_AGENT_NAME"

// Program is what `hexrd run` says about its program.
type Program struct {
	Command []string
	As      string // identities of the dev cluster, separated by commas
	Imports bool   // the run imports a file, which makes the directory a project
	Only    bool   // the program gets no identity, and so none of the project's roles
	Proxy   *bool  // nil: as the project was imported
	Sandbox SandboxFlags
}

// Run is the caller of a program.
type Run struct {
	Caller
	Proxy   bool
	Sandbox *sandbox.Plan // nil: none

	cfg        Config
	place      workplace
	as         string       // the chosen identities
	declared   bool         // the program's source chose them
	added      *dev.Project // by this run
	replaced   dev.Projects // implicit ones, by added
	hadSecrets bool         // its agent, before the import

	sandboxFlags *dev.Sandbox // to remember
}

// ResolveRun is Resolve for a program, which is an agent of the dev cluster if p.As asks for one or no cluster is configured.
// It remembers the project of an import or a declared agent. Call Abandon if the program then can't be prepared.
func ResolveRun(ctx context.Context, cfg Config, p Program) (r *Run, err error) {
	if cfg.Flags, err = cfg.programFlags(ctx); err != nil {
		return nil, err
	}
	r = &Run{Caller: FromFlags(cfg.Flags), Proxy: p.Proxy != nil && *p.Proxy, cfg: cfg, as: p.As}
	// A project's sandbox applies whatever the shell configures. Other clusters must work without a readable home, though.
	if r.place, err = loadWorkplace(); err != nil && (!r.Configured || r.DevDir != "") {
		return nil, err
	}
	switch {
	case !r.Configured:
	case p.As == "":
		return r, r.chooseSandbox(p)
	case sandbox.Inside():
		return nil, exit.WrongUsage(sandbox.ErrInside)
	case r.DevDir == "":
		return nil, exit.Usagef("--as works only with the dev cluster; here, repeat --identity with a certificate directory or a token file for each role")
	}
	if r.place.control, err = cfg.FindOrStart(ctx, DevDir()); err != nil {
		return nil, err
	}
	if r.Configured || !p.Imports {
		if err := r.choose(ctx, p, r.place.nearest()); err != nil || !r.declared {
			return r, err
		}
		r.added, err = r.place.adopt(ctx, cfg, r.as)
		return r, err
	}
	// The claim comes before the secrets, so that no other directory can get them meanwhile.
	return r, dev.UpdateProjects(ctx, DevDir(), func(latest dev.Projects) (dev.Projects, error) {
		r.place.projects = latest
		if err := r.choose(ctx, p, latest.At(r.place.dir)); err != nil { // an import in a subdirectory starts a new project
			return nil, err
		}
		return r.remember(ctx)
	})
}

// choose takes the identity from --as, the program's source or the directory, and applies the remembered flags.
func (r *Run) choose(ctx context.Context, p Program, projects dev.Projects) (err error) {
	if p.As == "" {
		chosen, err := r.place.programAgent(ctx, r.cfg, p, projects)
		if err != nil {
			return err
		}
		r.as, r.declared = chosen.ids, chosen.declared
		r.cfg.say("running as agent %s, %s", r.as, chosen.why)
	}
	if project, found := r.place.nearest().Of(AgentOf(r.as)); found && p.Proxy == nil && !r.Configured {
		r.Proxy = project.Proxy
	}
	if r.Caller, err = inDev(ctx, r.place.control, r.cfg.Flags, withMain(r.as)); err != nil {
		return err
	}
	if p.As == "" && strings.Contains(r.as, ",") && os.Getenv(agentNameEnv) == "" {
		r.vars[agentNameEnv] = path.Base(AgentOf(r.as))
	}
	return r.chooseSandbox(p)
}

// withMain adds the role main to several roles of one agent. Calls that name no role are then not attributed to one of the others.
func withMain(as string) string {
	ids, agent := strings.Split(as, ","), AgentOf(as)
	isNoOtherRole := func(id string) bool { return AgentOf(id) != agent || id == agent || path.Base(id) == "main" }
	if len(ids) == 1 || agent == "" || slices.ContainsFunc(ids, isNoOtherRole) {
		return as
	}
	return as + "," + agent
}

// remember returns the projects with this import's, and tells the user what changed.
func (r *Run) remember(ctx context.Context) (_ dev.Projects, err error) {
	p, here := dev.Project{Dir: r.place.dir, Agent: AgentOf(r.as), Proxy: r.Proxy, Sandbox: r.sandboxFlags}, r.place.projects.Explicit().At(r.place.dir)
	if earlier, found := r.place.projects.At(p.Dir).Of(p.Agent); found {
		p.Roles = earlier.Roles
	}
	if len(here) > 0 && p.Agent != "" && here[0].Agent != p.Agent {
		r.cfg.say("this directory's default agent stays %s, so add --agent %s to commands such as `hexrd put`", here[0].Agent, p.Agent)
	}
	if p.Dir == "" || p.Agent == "" || slices.ContainsFunc(here, func(known dev.Project) bool { return reflect.DeepEqual(known, p) }) {
		return r.place.projects, nil
	}
	if _, known := here.Of(p.Agent); !known {
		if r.hadSecrets, err = r.place.hasSecrets(ctx, p.Agent); err != nil {
			return nil, err
		}
		r.added = &p
	}
	_, claimed := r.place.projects.Explicit().Of(p.Agent)
	if r.hadSecrets && !claimed {
		r.cfg.say("this directory claims the existing agent %s and its secrets. Other directories now need --as %[1]s", p.Agent)
	}
	r.cfg.say("remembering %s for this directory", p.Choices())
	projects := r.place.projects
	for _, other := range r.place.projects { // a directory that only declared the agent must not get the imported keys
		if other.Implicit && (other.Path() == p.Dir || other.Agent == p.Agent && !claimed) {
			projects, r.replaced = projects.Without(other), append(r.replaced, other)
		}
	}
	return projects.With(p).WithSandbox(p.Dir, p.Sandbox), nil
}

// Abandon forgets the new project of a run that failed, unless the run stored its agent's first secrets.
func (r *Run) Abandon(ctx context.Context) error {
	if r.added == nil {
		return nil
	}
	if !r.added.Implicit {
		if stored, err := r.place.hasSecrets(ctx, r.added.Agent); err != nil || stored && !r.hadSecrets {
			return err
		}
	}
	r.cfg.say("%s is not remembered, because this run failed", r.added.Agent)
	return dev.UpdateProjects(ctx, DevDir(), func(latest dev.Projects) (dev.Projects, error) {
		return append(latest.Without(*r.added), r.replaced...), nil
	})
}
