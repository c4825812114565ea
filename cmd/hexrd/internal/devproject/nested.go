package devproject

import (
	"fmt"
	"path/filepath"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/shell"
)

// LeftBehind is a monorepo's app that has a project in another checkout, and none in this one. It would inherit the agent of this
// checkout's root. hexrd does not link it unasked, because that would give the directory secrets that the user has not named.
type LeftBehind struct {
	Dir   string  // of the app, in this checkout
	Other Project // the app's default in the other checkout
}

// LeftBehind returns the apps below root that have a project below another directory of root's agent. That
// directory's own project may be among the forgotten ones.
func (ps Projects) LeftBehind(root Project, forgotten Projects) (apps []LeftBehind) {
	explicit, seen := ps.Explicit(), map[string]bool{}
	for _, otherRoot := range slices.Concat(explicit, forgotten) {
		if otherRoot.Agent != root.Agent || isBoundary(otherRoot.Path()) {
			continue
		}
		for _, app := range explicit {
			dir, isNested := app.counterpart(otherRoot.Path(), root.Path())
			if !isNested || seen[dir] || len(explicit.At(dir)) > 0 {
				continue
			}
			seen[dir] = true // a directory's first project is its default
			if isReal := exists(dir) && dev.RealPath(dir) == dir; isReal && app.Agent != root.Agent {
				apps = append(apps, LeftBehind{dir, app})
			}
		}
	}
	return apps
}

// LeftBehindAt returns the innermost of root's LeftBehind apps that contains dir. A worktree inside root's directory inherits its
// agent without a link, and counts as a checkout of its own.
func (ps Projects) LeftBehindAt(root Project, forgotten Projects, dir string) (innermost LeftBehind, found bool) {
	if around := WorktreesAround(dir); len(around) > 0 && filepath.Dir(around[0].Common) == root.Path() {
		root.Dir = around[0].Root
	}
	for _, app := range ps.LeftBehind(root, forgotten) {
		below, err := filepath.Rel(app.Dir, dir)
		if err == nil && filepath.IsLocal(below) && len(app.Dir) > len(innermost.Dir) {
			innermost, found = app, true
		}
	}
	return innermost, found
}

// counterpart returns where the project's directory would be below to, if it is below from.
func (p Project) counterpart(from, to string) (dir string, isBelow bool) {
	below, err := filepath.Rel(from, p.Path())
	return filepath.Join(to, below), err == nil && filepath.IsLocal(below)
}

// Advice says how to give the app its agent.
func (app LeftBehind) Advice() string {
	return hexrv1.Printable(fmt.Sprintf("%s is not linked yet, but %s has the agent %s. To use that agent, run `(cd %s && hexrd project link %[3]s)`",
		app.Dir, app.Other.Dir, app.Other.Agent, shell.Word(app.Dir)))
}
