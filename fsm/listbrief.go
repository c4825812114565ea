package fsm

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A program that starts needs the secrets outside of folders, which can be variables, and the hidden keys and cloud roles, which can
// be anywhere. A tenant may have thousands of other secrets, and only a secret's record tells the two kinds apart. So a node keeps an
// outline of each scope in memory, and a brief listing reads that instead of the scope's directory.

// Outline has those paths of a scope that a brief listing shows. It is not part of the replicated state, and is never modified.
type Outline struct {
	paths    []string // sorted
	changes  uint64   // the number of the first change in the scope's log that paths does not reflect
	scanned  string   // the last path of the directory that was looked at
	omitted  int      // how many other paths the scan of the directory has met
	complete bool     // the directory has no path after scanned
}

// Outlines is a node's cache of outlines, by scope. It must be safe for concurrent use, and may forget any of them.
type Outlines interface {
	Get(scope string) (Outline, bool)
	Add(scope string, o Outline) (evicted bool)
}

// briefPaths returns the sorted paths of a brief listing by scope, or nil if the directories must be read: while an outline is
// unfinished, or if that is cheaper. It also returns how many records it has read.
func briefPaths(r Rows, q ListQuery) (byScope map[string][]string, looked int) {
	byScope = map[string][]string{}
	everywhere := slices.Clone(q.Paths) // a readable secret in one scope can shadow a hidden key in another
	current, omitted := true, 0
	for _, scope := range q.Scopes {
		u := outliner{r: r, scope: scope, trustDomain: q.TrustDomain}
		current = u.refresh(q.Outlines) && current
		byScope[scope], looked, omitted = u.paths, looked+u.looked, omitted+u.omitted
		for _, path := range u.paths {
			if inFolder(path) {
				everywhere = append(everywhere, path)
			}
		}
	}
	if added := len(everywhere) * (len(q.Scopes) - 1); !current || added > max(omitted, maxListLooks/2) {
		return nil, looked
	}
	for scope, own := range byScope {
		paths := slices.Concat(own, everywhere)
		slices.Sort(paths)
		byScope[scope] = slices.Compact(paths)
	}
	return byScope, looked
}

func inFolder(path string) bool { return strings.Contains(path, "/") }

// outliner brings one scope's outline up to date.
type outliner struct {
	Outline
	r           Rows
	scope       string
	trustDomain string
	looked      int
}

// refresh reports whether the outline is current. It reads at most maxListLooks records, and the next page continues its work.
func (u *outliner) refresh(cache Outlines) bool {
	log := changeLog{r: u.r, key: ChangeLogKey(u.r, u.scope)}
	u.r.Get(TableChangeLog, log.key, &log.kept)
	next := log.kept.GetNext()
	cached, found := cache.Get(u.scope)
	switch {
	case !found || cached.changes < log.kept.GetFirst(): // the changes since then were trimmed
		cached = Outline{changes: next}
	case cached.changes > next: // another listing has read a later state
		return false
	}
	u.Outline, u.paths = cached, slices.Clone(cached.paths)
	for ; u.changes < next && u.looked < maxListLooks; u.changes++ {
		change, err := log.change(u.changes)
		if err != nil {
			return false
		}
		u.look(change.GetPath())
	}
	u.complete = u.complete || scan(u.r, directoryKey(u.r, u.scope), 0, u.scanned, func(path string) bool {
		if u.looked >= maxListLooks {
			return false
		}
		if !u.look(path) {
			u.omitted++
		}
		u.scanned = path
		return true
	})
	cache.Add(u.scope, u.Outline)
	return u.complete && u.changes == next
}

// look adds a path to the outline, or removes it. It reports which.
func (u *outliner) look(path string) (belongs bool) {
	u.looked++
	r := readRecord(u.r, u.r.Opaque(domainRecord, u.scope, path), u.trustDomain)
	at, has := slices.BinarySearch(u.paths, path)
	switch belongs = r != nil && r.inOutline(); {
	case belongs && !has:
		u.paths = slices.Insert(u.paths, at, path)
	case has && !belongs:
		u.paths = slices.Delete(u.paths, at, at+1)
	}
	return belongs
}

// inOutline also holds for a deleted secret, because that can hide another scope's. Only a logged change can make it true.
func (r *record) inOutline() bool {
	isRole := func(v *fsmpb.VersionMeta) bool { return v.GetRole() != nil }
	return r.listed() && (!inFolder(r.path) || r.head.GetBinding() != nil || r.deletedAt() != 0 ||
		slices.ContainsFunc(r.head.GetVersions(), isRole))
}
