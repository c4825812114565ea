package run

import (
	"context"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/internal/dev"
)

const repairWorktree = "git does not list this worktree, so the sandbox has none of its remembered flags. " +
	"Run `git worktree repair` if you moved it, or else `hexrd project link AGENT`"

// AllowOptions are what the command line of `hexrd project allow` says.
type AllowOptions struct {
	devproject.Sandbox
	Remove bool
	Caller caller.Config
}

// Allow changes the sandbox that applies in the working directory, and returns the project that remembers it.
func Allow(ctx context.Context, o AllowOptions) (p devproject.Project, err error) {
	if devproject.InSandbox() {
		return p, exit.Usagef("a sandboxed program cannot change its sandbox: run this command outside, in the project's directory")
	}
	place, err := caller.LoadWorkplace()
	if err != nil {
		return p, err
	}
	if o.Reach, err = sandbox.NormalHosts(o.Reach); err != nil {
		return p, exit.WrongUsage(err)
	}
	o.Sandbox = o.From(place.Dir)
	current, found := place.Projects.SandboxFor(place.Dir, "")
	switch p = current.Owner; {
	case o.Remove && !o.Widens():
		return p, exit.Usagef("--remove needs --read, --write, --reach or --publish")
	case !found && (o.Remove || !o.Widens()):
		return p, exit.Usagef("this directory remembers no sandbox: `hexrd run --import /dev/null --sandbox -- true` gives it one")
	case current.Unverified():
		return p, exit.Usagef(repairWorktree)
	case !o.Widens():
		return p, nil
	case !found:
		if p, err = caller.CurrentProject(ctx, o.Caller); err != nil {
			return p, err
		}
	}
	var hidden []*hexrv1.SecretInfo
	if showsMore := !found || len(o.Read)+len(o.Write) > 0; showsMore && !o.Remove {
		if hidden, err = caller.HiddenKeys(ctx, o.Caller, place.Projects.With(p)...); err != nil {
			return p, err
		}
	}
	err = devproject.Update(ctx, caller.DevDir(), func(latest devproject.Projects) (devproject.Projects, error) {
		if current, found = latest.SandboxFor(place.Dir, ""); !found {
			p.Implicit, p.Proxy, p.Sandbox = false, true, &devproject.Sandbox{}
			latest, current.Owner = latest.With(p), p
		}
		flags, err := o.apply(current, place.Dir, hidden)
		p = current.Owner
		p.Sandbox, p.NoSandbox = &flags, false
		return latest.WithSandbox(p.Path(), p.Sandbox, false), err
	})
	if err == nil {
		o.sayEffect(!found)
	}
	return p, err
}

// apply returns the flags to store. It adds none that a start would refuse, but can always remove one.
func (o AllowOptions) apply(current devproject.Remembered, workDir string, hidden []*hexrv1.SecretInfo) (_ devproject.Sandbox, err error) {
	stored, change := *current.Owner.Sandbox, current.Stored(o.Sandbox)
	if stored.Reach, err = sandbox.NormalHosts(stored.Reach); err != nil {
		return stored, err
	}
	if o.Remove {
		if unknown := change.Minus(stored); unknown.Widens() {
			return stored, exit.Usagef("the sandbox does not remember %s: `hexrd project allow` shows its flags", hexrv1.Printable(unknown.Flags()))
		}
		return stored.Minus(change), nil
	}
	cfg := sandbox.Config{
		Sandbox: current.Existing().Plus(o.Sandbox), Project: current.Root, WorkDir: workDir,
		Cluster: []string{caller.Absolute(caller.DevDir()), dev.DefaultDir()},
	}
	plan, err := sandbox.New(cfg)
	if err != nil {
		return stored, exit.WrongUsage(err)
	}
	return stored.Plus(change), refuseKeysIn(plan.DotenvFiles(), caller.DevDir(), hidden)
}

func (o AllowOptions) sayEffect(isNew bool) {
	if isNew {
		o.Caller.Say("remembering --sandbox for this project")
	}
	if len(o.Read)+len(o.Write)+len(o.Publish) > 0 || slices.ContainsFunc(o.Reach, sandbox.IsLocal) {
		o.Caller.Say("running sandboxes keep their paths and local ports until you restart them")
	}
}

// rememberedHosts reads the project's --reach again, since Allow may have changed it. If that fails, there are none.
func (r *run) rememberedHosts() []string {
	projects, _ := devproject.Load(caller.DevDir())
	remembered, _ := projects.SandboxFor(r.place.Dir, caller.AgentOf(r.ids))
	return remembered.Reach
}
