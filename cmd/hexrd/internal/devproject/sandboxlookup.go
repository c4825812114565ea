package devproject

import (
	"slices"
	"strings"
)

// Remembered is the sandbox that applies in a directory.
type Remembered struct {
	Sandbox         // with absolute paths, as they apply in Root
	Root    string  // the directory that the program may write
	Owner   Project // remembers it, and may be in another directory

	here, there Worktree // of Root and Owner, if they share a repository
}

// SandboxFor returns the sandbox for a run in dir, which is the first of these. Root is set even if there is none.
//
//  1. The project's. It applies to every agent, since a program could edit the source that chooses one.
//  2. That of the same project in another worktree, since what a program commits goes there too.
//  3. That of the agent, or of the project's agents, in another directory, since their stored variables come here too.
func (ps Projects) SandboxFor(dir, agent string) (_ Remembered, found bool) {
	near, root := ps.Nearest(dir), dir
	if len(near) > 0 {
		root = near[0].Path()
	}
	if own := near.sandboxed(); len(own) > 0 {
		return Remembered{Sandbox: own[0].Sandbox.From(root), Root: root, Owner: own[0]}, true
	}
	others, declined := ps.sandboxed(), near.DeclineSandbox()
	if len(others) > 0 && !declined {
		if r, found := others.inOtherWorktree(dir); found {
			return r, true
		}
	}
	for _, p := range others {
		if _, linked := near.Owner(p.Agent); linked && !declined || !linked && p.Agent == agent {
			return Remembered{Sandbox: p.Sandbox.From(root), Root: root, Owner: p}, true
		}
	}
	return Remembered{Root: root}, false
}

func (ps Projects) sandboxed() Projects {
	return slices.DeleteFunc(slices.Clone(ps), func(p Project) bool { return p.Sandbox == nil })
}

// DeclineSandbox reports whether one directory's projects were imported with --sandbox=false.
func (ps Projects) DeclineSandbox() bool {
	return slices.ContainsFunc(ps, func(p Project) bool { return p.NoSandbox })
}

// inOtherWorktree returns the innermost project whose counterpart contains dir. It tries all surrounding worktrees, so that a
// program cannot shed its sandbox with `git init`.
func (ps Projects) inOtherWorktree(dir string) (best Remembered, found bool) {
	for _, here := range WorktreesAround(dir) {
		for _, p := range ps {
			for _, there := range WorktreesAround(p.Path()) {
				root := there.counterpart(p.Path(), here)
				if there.Common == here.Common && there != here && strings.HasPrefix(dir+"/", root+"/") && len(root) > len(best.Root) {
					best, found = Remembered{Root: root, Owner: p, here: here, there: there}, true
				}
			}
		}
	}
	if found && !best.Unverified() {
		best.Sandbox = best.Owner.Sandbox.From(best.Owner.Path()).mapPaths(func(path string) string { return best.there.counterpart(path, best.here) })
	}
	return best, found
}

// Unverified reports whether only a .git file ties Root to Owner. The sandbox then applies without Owner's flags.
func (r Remembered) Unverified() bool {
	return r.here != r.there && (!r.here.Verified || !r.there.Verified)
}

// Stored returns flags with absolute paths as the owner stores them.
func (r Remembered) Stored(s Sandbox) Sandbox {
	if r.here == r.there {
		return s.RelativeTo(r.Root)
	}
	return s.mapPaths(func(path string) string { return r.here.counterpart(path, r.there) }).RelativeTo(r.Owner.Path())
}

// LinkedTo returns p for another directory. In another worktree, the sandbox's paths lead into that worktree.
func (p Project) LinkedTo(dir string) Project {
	if r, found := (Projects{p}).sandboxed().inOtherWorktree(dir); found && !r.Unverified() {
		p.Sandbox = new(r.RelativeTo(dir))
	}
	p.Dir, p.Implicit, p.NoSandbox = dir, false, p.NoSandbox && p.Path() == dir
	return p
}
