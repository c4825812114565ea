package caller

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/internal/dev"
)

// SandboxFlags are what a command line says about the sandbox.
type SandboxFlags struct {
	dev.Sandbox          // added to the project's
	On          *bool    // nil: as the project was imported, or on if a flag widens it
	Imported    []string // files
}

// chooseSandbox sets r.Sandbox, once the caller is known. The directory's sandbox applies to every agent, since a program could
// edit the source that chooses one. An agent's applies in every directory, since its stored variables go there too.
func (r *Run) chooseSandbox(p Program) (err error) {
	flags, projects := p.Sandbox, r.place.nearest()
	remembered, isRemembered := projects.Sandbox()
	for _, other := range r.place.projects {
		if _, own := projects.Explicit().Of(other.Agent); !isRemembered && !own && other.Sandbox != nil && other.Agent == AgentOf(r.as) {
			remembered, isRemembered = other.Sandbox.From(r.place.dir), true
			r.cfg.say("%s has a sandbox in %s, which also applies here unless you add --sandbox=false", other.Agent, hexrv1.Printable(other.Dir))
		}
	}
	switch off := flags.On != nil && !*flags.On; {
	case off && flags.Widens():
		return exit.Usagef("--read, --write, --reach and --publish need the sandbox")
	case off && isRemembered:
		r.cfg.say("warning: running outside the project's sandbox. Files and variables that a sandboxed program stored, such as BASH_ENV, can now run code as you")
		return nil
	case !off && r.place.leftSandboxByLink():
		return exit.Usagef("a symbolic link, which a sandboxed program may have made, leads here from its project. If you meant to leave, run `cd -P .`")
	case off, flags.On == nil && !isRemembered && !flags.Widens():
		return nil
	case sandbox.Inside():
		return exit.WrongUsage(sandbox.ErrInside)
	case r.DevDir == "":
		return exit.Usagef("the sandbox works only with the dev cluster: configure no other, or use --sandbox=false")
	case p.Proxy != nil && !*p.Proxy:
		return exit.Usagef("the sandbox needs the proxy: remove --proxy=false")
	case p.Imports && flags.On != nil:
		remembered = dev.Sandbox{}
	}
	if _, own := projects.Of(AgentOf(r.as)); p.As == "" && r.as != "" && !own && r.mayBeEdited(p, projects) {
		return exit.Usagef("a sandboxed program can edit the files that chose its agent, and this one is not the project's. To confirm it, add --as %s", hexrv1.Printable(r.as))
	}
	cfg := sandbox.Config{
		Sandbox: remembered.Plus(flags.From(r.place.dir)), Project: r.place.dir, WorkDir: r.place.dir,
		Cluster: []string{absolute(r.DevDir), dev.DefaultDir(), filepath.Dir(strings.TrimPrefix(r.client.Socket, "unix://"))},
	}
	if len(projects) > 0 && !p.Imports {
		cfg.Project = projects[0].Path()
	}
	for _, file := range flags.Imported {
		cfg.Imported = append(cfg.Imported, absolute(file))
	}
	if r.Sandbox, err = sandbox.New(cfg); err != nil {
		return exit.WrongUsage(err)
	}
	r.Proxy, r.sandboxFlags = true, new(cfg.RelativeTo(cfg.Project))
	return nil
}

// mayBeEdited reports whether the agent comes from the program's source, or from the name of a project's subdirectory.
func (r *Run) mayBeEdited(p Program, projects dev.Projects) bool {
	declared, _, _ := sourcecode.DeclaredAgent(p.Command)
	return len(projects.Explicit()) > 0 || declared == r.as && AgentOf(declared) != directoryAgent()
}

// leftSandboxByLink reports whether the shell shows a directory of a sandboxed project, although it is outside.
func (w workplace) leftSandboxByLink() bool {
	shown, _ := os.Getwd() // $PWD, if it leads here
	for ; shown != filepath.Dir(shown); shown = filepath.Dir(shown) {
		projects := w.projects.Nearest(dev.RealPath(shown))
		if _, sandboxed := projects.Sandbox(); sandboxed && !strings.HasPrefix(w.dir+"/", projects[0].Path()+"/") {
			return true
		}
	}
	return false
}

// HiddenKeysOfProjects lists the brokered secrets of all projects in a dev cluster.
func HiddenKeysOfProjects(ctx context.Context, devDir string) (hidden []*hexrv1.SecretInfo, _ error) {
	projects, err := dev.LoadProjects(devDir)
	if err != nil {
		return nil, err
	}
	control, err := dev.Find(ctx, devDir)
	if err != nil {
		return nil, err
	}
	operator, err := control.Client(ctx, projectOperator)
	if err != nil {
		return nil, err
	}
	defer func() { _ = operator.Close() }()
	agents, err := FullScope(ctx, operator, "")
	if err != nil {
		return nil, err
	}
	for _, p := range projects {
		for info, err := range operator.List(ctx, client.ListOptions{Scope: agents + p.Agent + "/*"}) {
			if err != nil {
				return nil, err
			}
			if info.GetBinding() != nil {
				hidden = append(hidden, info)
			}
		}
	}
	return hidden, nil
}
