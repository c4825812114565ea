package sandbox

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// worktree returns the one that git uses in the project, or the zero Worktree.
func (p *Plan) worktree() devproject.Worktree {
	return append(devproject.WorktreesAround(p.Project), devproject.Worktree{})[0]
}

// withRepository makes the flags mean the same in every worktree: its repository is visible with it, and --write .git allows commits.
func (p *Plan) withRepository(flags devproject.Sandbox) devproject.Sandbox {
	w := p.worktree()
	if !w.Verified || w.GitDir == w.Common || within(w.Common, w.Root) { // a bare repository may contain all its worktrees
		return flags
	}
	flags.Write = slices.Clone(flags.Write)
	if i := slices.Index(flags.Write, w.DotGit()); i >= 0 {
		flags.Write[i] = w.Common
	}
	holds := func(path string) func(string) bool { return func(dir string) bool { return within(dir, path) } }
	shown := slices.Concat(flags.Read, flags.Write, []string{p.Project})
	if slices.ContainsFunc(shown, holds(w.Root)) && !slices.ContainsFunc(shown, holds(w.Common)) {
		flags.Read = append(slices.Clone(flags.Read), w.Common)
	}
	return flags
}

// checkWorktree advises on the parts of the project's repository that are outside. It refuses a writable repository without its
// files, which git would see as deleted.
func (p *Plan) checkWorktree(cluster []string) error {
	w := p.worktree()
	if _, err := os.Stat(filepath.Join(w.Common, "HEAD")); err != nil || w.Root == "" {
		return nil
	}
	_, hasFiles := p.showing(w.Root)
	repository, hasRepository := p.showing(w.GitDir)
	tooWide := slices.ContainsFunc(slices.Concat(cluster, []string{p.Home}), func(dir string) bool { return within(w.Root, dev.RealPath(dir)) })
	switch {
	case !hasFiles && repository.Writable:
		remedy := "add --read " + p.argument(w.Root)
		if tooWide {
			remedy = "drop that --write, and commit outside"
		}
		return fmt.Errorf("%s is writable, but the sandbox hides the repository's other files, so `git commit -a` would commit their deletion: %s",
			p.short(w.Common), remedy)
	case !hasFiles && !tooWide:
		p.notice("the rest of this repository is outside the sandbox. For git and shared modules, run `hexrd project allow --read %s`", p.argument(w.Root))
	case hasFiles && !hasRepository && !within(w.Common, p.Home):
		p.notice("this worktree's repository is outside the sandbox. For git, add --read %s, or --write to commit", p.argument(w.Common))
	}
	return nil
}

// argument returns a path as the user can paste it in the working directory.
func (p *Plan) argument(path string) string {
	if within(path, p.WorkDir) || within(p.WorkDir, path) {
		path, _ = filepath.Rel(p.WorkDir, path)
	} else if below, ok := strings.CutPrefix(path, p.Home+"/"); ok {
		return "~/" + hexrv1.Printable(shell.Word(below))
	}
	return hexrv1.Printable(shell.Word(path))
}

// worktrees returns those around the working directory and the writable paths, and the others of their repositories.
func (p *Plan) worktrees() (all []devproject.Worktree) {
	around := devproject.WorktreesAround(p.WorkDir)
	for _, m := range p.Mounts {
		if m.Chosen && m.Writable {
			around = append(around, devproject.WorktreesAround(m.Source)...)
		}
	}
	for _, w := range around {
		for _, other := range append(w.Linked(), w) {
			if !slices.Contains(all, other) {
				all = append(all, other)
			}
		}
	}
	return all
}

// keepWorktrees shows an empty .git for each hidden worktree of a writable repository. `git worktree prune` and `git gc` would
// otherwise delete its index and HEAD. Making those read-only would break `git gc`.
func (p *Plan) keepWorktrees() error {
	empty := filepath.Join(p.Dir, "empty")
	for _, dotGit := range p.prunable() {
		p.mount(Mount{Source: empty, Target: dotGit})
	}
	return os.WriteFile(empty, nil, 0o600)
}

// keepNewWorktrees does the same for those that the user adds, until ctx ends. Only the private home can still get files.
func (p *Plan) keepNewWorktrees(ctx context.Context) {
	home, err := os.OpenRoot(p.mountAt(p.Home).Source)
	if err != nil {
		return
	}
	defer func() { _ = home.Close() }()
	for m, _ := p.showing(p.worktree().Common); m.Writable && ctx.Err() == nil; sleep.For(ctx, time.Second) {
		for _, dotGit := range p.prunable() {
			if name, ok := strings.CutPrefix(dotGit, p.Home+"/"); ok && home.MkdirAll(filepath.Dir(name), 0o700) == nil {
				if file, err := home.OpenFile(name, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
					_ = file.Close()
				}
			}
		}
	}
}

// prunable returns the .git files of the worktrees that git would consider gone, and could remove.
func (p *Plan) prunable() (files []string) {
	for _, w := range p.worktrees() {
		if m, _ := p.showing(w.GitDir); m.Writable && w.GitDir != w.Common && !p.leadsThroughLink(w.DotGit()) {
			files = append(files, w.DotGit())
		}
	}
	return files
}
