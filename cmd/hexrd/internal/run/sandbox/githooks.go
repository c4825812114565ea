package sandbox

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/dev"
)

const gitTimeout = 5 * time.Second

// hooksOf returns the directory from which git runs a worktree's hooks. Only git knows all the files that can set core.hooksPath.
func hooksOf(ctx context.Context, w devproject.Worktree) string {
	out, err := exec.CommandContext(ctx, systemProgram("git"), "-C", w.Root, "config", "--type=path", "core.hooksPath").Output()
	dir := strings.TrimSuffix(string(out), "\n")
	if err != nil || dir == "" {
		return filepath.Join(w.Common, "hooks")
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(w.Root, dir)
	}
	if dir = filepath.Clean(dir); filepath.Base(dir) == "_" { // husky's stubs run the scripts in their parent
		return filepath.Dir(dir)
	}
	return dir
}

// protectHooks makes git's hooks read-only, since a diff does not show those that git ignores. They stay writable if the repository
// is: the program could then choose another directory, and husky rewrites its own in every `npm install`.
func (p *Plan) protectHooks(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	for _, w := range p.worktrees() {
		if _, visible := p.showing(w.Root); !visible && !within(w.Root, p.Project) {
			continue
		}
		dir := hooksOf(ctx, w)
		if ctx.Err() != nil {
			return fmt.Errorf("ask git for the hooks of %s: %w", p.short(w.Root), ctx.Err())
		}
		source := dev.RealPath(dir)
		holder, _ := p.showing(source)
		repository, _ := p.showing(w.Common)
		if holder.Writable && holder.Source == holder.Target && !repository.Writable && (!holder.Chosen || holder.Source != source) {
			if err := p.mountHooks(holder, source); err != nil {
				return fmt.Errorf("protect git's hooks in %s: %w", p.short(source), err)
			}
		}
		if (holder.Writable || within(p.Project, dir)) && !within(source, p.Project) { // a flag or a link may still let them change
			p.Hooks = append(p.Hooks, dir)
		}
	}
	p.pinParents()
	return nil
}

// mountHooks creates the directory if it is missing, as in a new worktree, since the program could otherwise create it.
func (p *Plan) mountHooks(holder Mount, dir string) error {
	root, err := os.OpenRoot(holder.Source)
	if err != nil {
		return err
	}
	if _, err = os.Stat(dir); err != nil {
		err = root.MkdirAll("."+strings.TrimPrefix(dir, holder.Source), 0o750)
	}
	p.mount(Mount{Source: dir, Target: dir})
	return errors.Join(err, root.Close())
}
