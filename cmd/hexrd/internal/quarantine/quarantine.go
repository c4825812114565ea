// Package quarantine knows which versions of the dev cluster's secrets a sandboxed program may have written.
//
// Such a program has its agent's identity, so the cluster cannot tell it from the user. Before it starts, Begin therefore records
// the audit's position in the agent's ledger. Every version that the agent writes from there on is held until it is accepted,
// and the user's own commands accept what they write. The agent's last sandbox stops following the audit when it exits.
// If it is killed, the next command that finds no sandbox running does so.
//
// Functions that take a devDir do nothing if it is empty, or if the agent never ran in a sandbox.
package quarantine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
)

// Version names a version of a secret. A cluster never reuses its number.
type Version interface {
	GetScope() string
	GetPath() string
	GetVersion() uint64
}

// Held returns the paths of those versions that are in quarantine. Read the versions first, since a sandbox may be running.
// Call it before a program starts outside a sandbox even without versions, so that the program's own puts are not held.
func Held[V Version](ctx context.Context, devDir string, agent hexrv1.ID, versions ...V) (paths []string, _ error) {
	f := fileOf(devDir, agent)
	if !f.exists() {
		return nil, nil
	}
	l, err := f.update(ctx, func(l *ledger) error { return f.settle(ctx, l) })
	for _, v := range versions {
		if l.entry(v).holds(v.GetVersion()) {
			paths = append(paths, v.GetPath())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(paths))), err
}

// Filter removes the held values from stored.Plain, and returns their names.
func Filter(ctx context.Context, devDir string, stored calls.Stored) ([]string, error) {
	held, err := Held(ctx, devDir, stored.Agent, slices.Collect(maps.Values(stored.All))...)
	held = slices.DeleteFunc(held, func(path string) bool { _, plain := stored.Plain[path]; return !plain })
	for _, name := range held {
		delete(stored.Plain, name)
	}
	return held, err
}

// Advice says why an identity's secrets are held, and how to accept them.
func Advice(id hexrv1.ID, paths []string) string {
	words := []string{id.Tenant + "/" + id.Agent}
	if role := id.Path[strings.LastIndex(id.Path, "/")+1:]; role != "main" && role != "*" {
		words[0] += "/" + role
	}
	if slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path, "-") }) {
		words = append(words, "--")
	}
	return fmt.Sprintf("a sandboxed program may have written %s. If you trust what `hexrd get` shows, run `hexrd project accept --as %s`",
		strings.Join(paths, ", "), strings.Join(append(words, paths...), " "))
}

// Accept releases versions that the user has written or reviewed. They belong to one agent.
func Accept[V Version](ctx context.Context, devDir string, versions ...V) error {
	return edit(ctx, devDir, versions, (*entry).accept, (*entry).forgetUndelete)
}

// Undeleted records that the user has undeleted a version. It stays held if a sandbox may have written it.
func Undeleted(ctx context.Context, devDir string, v Version) error {
	return edit(ctx, devDir, []Version{v}, func(*entry, uint64) {}, (*entry).forgetUndelete)
}

// RolledBack records the user's rollback. The new version is held if the one that it copies is.
func RolledBack(ctx context.Context, devDir string, r *hexrv1.RollbackResponse) error {
	return edit(ctx, devDir, []Version{r}, func(*entry, uint64) {}, func(e *entry, version uint64) {
		if e.holds(r.GetRestored()) {
			e.hold(version)
		} else {
			e.accept(version)
		}
	})
}

// edit changes the entries of one agent's versions, before and after the ledger has caught up with the audit.
func edit[V Version](ctx context.Context, devDir string, versions []V, before, after func(e *entry, version uint64)) error {
	if len(versions) == 0 {
		return nil
	}
	f := fileOf(devDir, hexrv1.SplitID(versions[0].GetScope()))
	if !f.exists() {
		return nil
	}
	_, err := f.update(ctx, func(l *ledger) error {
		for _, v := range versions {
			before(l.entry(v), v.GetVersion())
		}
		err := f.settle(ctx, l)
		for _, v := range versions {
			after(l.entry(v), v.GetVersion())
		}
		return err
	})
	return err
}
