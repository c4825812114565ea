package run

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/internal/dev"
)

// chooseSandbox decides whether the run has a sandbox, once the caller is known.
func (r *run) chooseSandbox() error {
	flags := r.Sandbox.From(r.place.Dir)
	remembered, isRemembered := r.place.Projects.SandboxFor(r.place.Dir, caller.AgentOf(r.ids))
	for _, line := range sandbox.MissedReports(r.place.Dir) {
		r.Caller.Say("%s", line)
	}
	switch off := r.Sandboxed != nil && !*r.Sandboxed; {
	case off && flags.Widens():
		return exit.Usagef("--read, --write, --reach and --publish need the sandbox")
	case off && isRemembered:
		r.Caller.Say("warning: running outside the project's sandbox. Files that a sandboxed program wrote can now run code as you")
		return nil
	case !off && leftSandboxByLink(r.place):
		return exit.Usagef("a symbolic link, which a sandboxed program may have made, leads here from its project. If you meant to leave, run `cd -P .`")
	case off, r.Sandboxed == nil && !isRemembered && !flags.Widens():
		return nil
	case r.who.DevDir == "":
		return exit.Usagef("the sandbox works only with the dev cluster: configure no other, or use --sandbox=false")
	case r.Proxy != nil && !r.Proxy.Proxies():
		return exit.Usagef("the sandbox needs the proxy: remove --proxy=false")
	case len(r.Imports) > 0 && r.Sandboxed != nil:
		remembered.Sandbox = devproject.Sandbox{}
	case isRemembered:
		r.explain(remembered)
	}
	if err := r.checkAgentChoice(remembered); err != nil {
		return err
	}
	return r.planSandbox(remembered, flags)
}

// checkAgentChoice refuses an agent that a sandboxed program could have chosen, by naming a subdirectory or editing the source.
func (r *run) checkAgentChoice(remembered devproject.Remembered) error {
	projects := r.place.Nearest()
	editable := len(projects.Explicit()) > 0 || remembered.Root != r.place.Dir || r.declared && caller.AgentOf(r.ids) != caller.DirectoryAgent()
	if _, own := projects.Of(caller.AgentOf(r.ids)); r.As == "" && r.ids != "" && !own && editable {
		return exit.Usagef("a sandboxed program can edit the files that chose its agent, and this one is not the project's. To confirm it, add --as %s", hexrv1.Printable(r.ids))
	}
	return nil
}

// planSandbox sets r.plan from the project's flags and this run's.
func (r *run) planSandbox(remembered devproject.Remembered, flags devproject.Sandbox) (err error) {
	cfg := sandbox.Config{
		Sandbox: remembered.Existing().Plus(flags), SparePorts: remembered.Minus(flags).Publish, Project: r.place.Dir, WorkDir: r.place.Dir,
		Cluster: []string{caller.Absolute(r.who.DevDir), dev.DefaultDir(), filepath.Dir(strings.TrimPrefix(r.who.WorkloadAPI(), "unix://"))},
	}
	if len(r.Imports) == 0 {
		cfg.Project = remembered.Root
	}
	for _, file := range r.Imports {
		cfg.Imported = append(cfg.Imported, caller.Absolute(file))
	}
	for _, file := range r.importsToRewrite() {
		cfg.Rewritten = append(cfg.Rewritten, caller.Absolute(file))
	}
	if r.plan, err = sandbox.New(cfg); err != nil {
		return exit.WrongUsage(err)
	}
	r.proxy, r.widening = r.proxy.WithProxy(), new(remembered.Plus(flags).RelativeTo(cfg.Project))
	return nil
}

// explain says where a remembered sandbox comes from, and which of its flags do not apply.
func (r *run) explain(s devproject.Remembered) {
	if s.Owner.Path() != s.Root {
		r.Caller.Say("%s has a sandbox in %s, which also applies here unless you add --sandbox=false", s.Owner.Agent, hexrv1.Printable(s.Owner.Dir))
	}
	if r.As == "" && len(r.Imports) == 0 && len(r.place.Nearest()) == 0 {
		r.Caller.Say("to use that project's secrets too, run `hexrd project link %s` in %s", s.Owner.Agent, hexrv1.Printable(s.Root))
	}
	if s.Unverified() {
		r.Caller.Say(repairWorktree)
	}
	if missing := s.Minus(s.Existing()); missing.Widens() {
		r.Caller.Say("warning: skipping remembered paths that do not exist: %s", hexrv1.Printable(missing.RelativeTo(r.place.Dir).Flags()))
	}
}

// leftSandboxByLink reports whether the shell shows a directory of a sandboxed project, although it is outside.
func leftSandboxByLink(w caller.Workplace) bool {
	shown, _ := os.Getwd() // $PWD, if it leads here
	for ; shown != filepath.Dir(shown); shown = filepath.Dir(shown) {
		if s, found := w.Projects.SandboxFor(dev.RealPath(shown), ""); found && !strings.HasPrefix(w.Dir+"/", s.Root+"/") {
			return true
		}
	}
	return false
}

// connectSandbox leads the sandbox to the front and the cluster, unless the program could read a hidden key there.
func (r *run) connectSandbox(ctx context.Context, access *program.Access, front program.Front, project devproject.Project) (err error) {
	if err := r.admit(ctx, access.Agents()); err != nil {
		return err
	}
	if err := r.checkLeftovers(ctx, access.Hidden(), project); err != nil {
		return err
	}
	var cluster client.Config
	if len(r.Only) == 0 {
		if cluster, err = r.who.ClientConfig(); err != nil {
			return err
		}
		cluster.BundleFile = dev.Layout{Dir: r.who.DevDir}.Bundle()
	}
	if err := r.plan.Connect(ctx, front.Endpoints, cluster, project); err != nil {
		return err
	}
	if err := devproject.OfferToSandbox(ctx, front.Dir, r.place.Projects, r.plan.Project); err != nil {
		return err
	}
	if err := r.plan.Seed(ctx, program.Name(r.Command)); err != nil {
		return err
	}
	return access.RedirectFiles(r.plan.Redirect)
}

// checkLeftovers looks for hidden keys in the sandbox's .env files. One may be a subproject's, so the keys of all projects count.
func (r *run) checkLeftovers(ctx context.Context, own []*hexrv1.SecretInfo, project devproject.Project) (err error) {
	files, place := append(r.plan.DotenvFiles(), r.relative(project.Path(), project.Rewritten)...), r.place
	for i, file := range files {
		files[i] = caller.Absolute(file)
	}
	if files = slices.Compact(slices.Sorted(slices.Values(files))); len(files) == 0 {
		return nil
	}
	if place.Control, err = dev.Find(ctx, r.who.DevDir); err != nil {
		return err
	}
	others, err := place.Hidden(ctx, place.Projects...)
	if err := refuseKeysIn(files, r.who.DevDir, slices.Concat(others, own)); err != nil {
		return err
	}
	for _, file := range files {
		if keys := receipts.KeysNamedIn(file, r.who.DevDir, own); len(keys) > 0 {
			r.Caller.Say("warning: the program can read %q, which may hold the hidden %s. If it does, remove those lines. "+
				"Otherwise store each key again with `hexrd put NAME`, so that hexrd can compare them", file, notice.ShortList(keys))
		}
	}
	return err
}

// refuseKeysIn fails if one of the files that a sandbox shows holds a hidden key.
func refuseKeysIn(files []string, devDir string, hidden []*hexrv1.SecretInfo) error {
	for _, file := range files {
		if keys := receipts.KeysLeftIn(file, devDir, hidden); len(keys) > 0 {
			return exit.Usagef("the program could read the hidden %s in %q: move that file out of the sandbox, or remove those lines", notice.ShortList(keys), file)
		}
	}
	return nil
}
