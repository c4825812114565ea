package caller

import (
	"context"
	"os"
	"syscall"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/egress"
)

// RunProjectEnv holds the directory of the project in which a run was started, if the user chose an agent that is not that project's.
// The run's commands may then use that agent there.
const RunProjectEnv = "HEXR_RUN_PROJECT"

// OtherProject returns the directory and the agent of the project that the working directory belongs to, unless it belongs to agent.
func (w Workplace) OtherProject(agent string) (dir, own string) {
	if app, found := w.leftBehind(agent); found {
		return app.Dir, app.Other.Agent
	}
	here := w.Nearest()
	if _, same := here.Of(agent); same || len(here) == 0 {
		return "", ""
	}
	return here[0].Dir, here[0].Agent
}

// inDevRun reports whether the caller has inherited its identity from a `hexrd run` in the dev cluster, without a sandbox.
func (c Caller) inDevRun() bool {
	_, inRun := os.LookupEnv(egress.RunVariablesEnv) // not set by `hexrd dev exec`, whose user has named the agent
	return inRun && c.DevDir != "" && c.Inherited() && !devproject.InSandbox()
}

// FindOuter returns the value of c.Outer. It refuses a command that would use the outer run's agent in another project's directory.
// It reports no other failure: the command's own calls report an unusable identity.
func (cfg Config) FindOuter(ctx context.Context, c Caller) (devproject.Outer, error) {
	switch {
	case !cfg.leavesAgentOpen():
		return devproject.Outer{}, nil
	case devproject.InSandbox():
		return devproject.Outer{}, c.checkSandbox(ctx)
	case !c.inDevRun():
		return devproject.Outer{}, nil
	}
	w, err := LoadWorkplace()
	if err != nil {
		return devproject.Outer{}, nil
	}
	agent, usable := c.heldAgent(ctx)
	if !usable {
		return devproject.Outer{}, nil
	}
	if dir, own := w.OtherProject(agent); dir != "" && dir != os.Getenv(RunProjectEnv) {
		if err := w.CheckLinked(agent); err != nil {
			return devproject.Outer{}, err
		}
		return devproject.Outer{}, exit.Usagef("this directory belongs to %s, but the outer `hexrd run` has the agent %s. Name the one that you mean, "+
			"as in `%s %[1]s`", own, agent, cfg.WithAgent)
	}
	outer := w.Projects.Outer(agent, w.Dir)
	outer.Fresh, _, _ = w.DefaultAgent(ctx, nil) // without projects, it calls no cluster, and cannot fail
	return outer, nil
}

// checkSandbox refuses a command in the directory of another project than the sandbox's, whose agent it cannot get.
func (c Caller) checkSandbox(ctx context.Context) error {
	var w Workplace
	w.Dir, _ = syscall.Getwd()
	if w.Projects, _ = devproject.Load(devproject.SandboxLink); len(w.Projects) == 0 {
		return nil
	}
	agent, usable := c.heldAgent(ctx)
	if !usable {
		return nil
	}
	if dir, own := w.OtherProject(agent); dir != "" && dir != os.Getenv(RunProjectEnv) {
		return exit.Usagef("this directory belongs to %s, but the sandbox has only the agent %s. Run the command outside the sandbox, "+
			"or in the sandbox's own project", own, agent)
	}
	return nil
}

// notInDev is the error for a command that names an identity of the dev cluster, and calls another cluster.
func (cfg Config) notInDev() error {
	if cfg.Class == Agent {
		return exit.Usagef("--as and --agent choose an identity only in the dev cluster. Here, the command has this process's identity, and takes --scope")
	}
	return exit.Usagef("--as chooses an identity only in the dev cluster. Here, name the agent's scope with --agent")
}

// configured returns the caller of a command whose flags or variables name a cluster. Inside a run, the command can switch to another
// agent as an inner run can, but it never becomes a provisioner.
func (cfg Config) configured(ctx context.Context, c Caller) (_ Caller, err error) {
	agent := cfg.As
	if owner := cfg.Secret.Owner; owner != "" && c.inDevRun() {
		w, _ := LoadWorkplace()
		if _, isLocal := w.Nearest().Of(owner); isLocal {
			agent = owner
		}
	}
	switch {
	case agent == "":
		c.Outer, err = cfg.FindOuter(ctx, c)
		return c, err
	case c.DevDir == "":
		return c, cfg.notInDev()
	}
	if held, _ := c.heldAgent(ctx); held == agent {
		return c, nil
	}
	control, err := cfg.FindOrStart(ctx, DevDir())
	if err != nil {
		return c, err
	}
	return InDev(ctx, control, cfg.Flags, projectCall{agent: agent, Secret: cfg.Secret}.reader())
}

// heldAgent returns the agent of the caller's first identity. The command's own calls report an identity that is not usable.
func (c Caller) heldAgent(ctx context.Context) (agent string, usable bool) {
	held, err := c.Identities(ctx)
	if err != nil {
		return "", false
	}
	return AgentOf(held[0].String()), true
}
