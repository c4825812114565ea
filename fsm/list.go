package fsm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// list only grants the scopes, or all overdue secrets. The node that was asked then reads the listing from its own store, at this
// entry or a later one.
func (x *access) list(op *fsmpb.List) *fsmpb.Result {
	if op.GetAllScopes() {
		return x.grantAllScopes(op.GetScope())
	}
	if !op.GetAllOverdue() {
		return x.grantScopes(op.GetScope())
	}
	x.detail = "all that are overdue"
	if x.caller.Class != ClassOperator {
		return denied()
	}
	return listGrant()
}

// grantScopes grants the scope given, or all that an agent reads, the narrowest first.
func (x *access) grantScopes(scope string) *fsmpb.Result {
	scopes, refused := x.scopesToSee(scope)
	if refused != nil {
		return refused
	}
	return listGrant(scopes...)
}

func listGrant(scopes ...Scope) *fsmpb.Result {
	grant := &fsmpb.ListGrant{}
	for _, s := range scopes {
		grant.Scopes = append(grant.Scopes, s.String())
	}
	return fsmpb.Granted(&fsmpb.Result_ListGrant{ListGrant: grant})
}

// maxListLooks is how many secrets one page looks at, as many as the largest page
// shows. Where most are deleted or not overdue a page may show fewer than asked for.
const maxListLooks = 1000

// ListQuery is a listing that a ListGrant allows.
type ListQuery struct {
	TrustDomain    string
	Now            int64    // State.Time
	Scopes         []string // of the grant
	Prefix         string
	After          string // Next of the page before
	Limit          int
	IncludeDeleted bool
	AllOverdue     bool // the overdue secrets of all scopes; Scopes is empty
	Overdue        bool // only those whose rotation is overdue
	Folders        bool // paths with a slash after Prefix appear only as their folder
	AllScopes      bool // also the scopes that are narrower than the one in Scopes; it ignores Folders

	// Outlines makes the listing brief, if it is set: the listing may then omit the readable secrets in folders, except those at
	// Paths. See listbrief.go.
	Outlines Outlines
	Paths    []string
}

// ListPage is a page of metadata in the order of path, then scope (with AllScopes: scope, then path); never values.
// An empty Next ends the listing.
type ListPage struct {
	Secrets []*fsmpb.Secret
	Folders []string // each ends in a slash, and holds a secret that the query would show
	Next    string
	Looked  int // how many secrets were read to find them
}

// listKey orders a listing: a path, and the number of its scope.
type listKey struct {
	path  string
	scope int
}

func (p listKey) compare(o listKey) int {
	return cmp.Or(strings.Compare(p.path, o.path), cmp.Compare(p.scope, o.scope))
}

func (p listKey) String() string { return strconv.Itoa(p.scope) + ":" + p.path }

func parseListKey(s string) (listKey, error) {
	if s == "" {
		return listKey{"", -1}, nil
	}
	scope, path, ok := strings.Cut(s, ":")
	n, err := strconv.Atoi(scope)
	if !ok || err != nil {
		return listKey{}, fmt.Errorf("%w: page token", ErrInvalidAccess)
	}
	return listKey{path, n}, nil
}

// List reads one page. Which scopes it may read was decided in the log.
func List(ctx context.Context, r Rows, q ListQuery) (ListPage, error) {
	if q.AllOverdue {
		return listOverdue(r, q), nil
	}
	if q.AllScopes {
		return listAllScopes(ctx, r, q)
	}
	after, err := parseListKey(q.After)
	if err != nil {
		return ListPage{}, err
	}
	l := lister{r: r, q: q}
	var outlined int
	if q.Outlines != nil {
		l.brief, outlined = briefPaths(r, q)
	}
	page := l.page(ctx, after)
	page.Looked += outlined
	return page, ctx.Err()
}

type lister struct {
	r     Rows
	q     ListQuery
	brief map[string][]string // replaces the scopes' directories, unless it is nil
}

// page reads the page that follows a key. It stops early if ctx ends.
func (l lister) page(ctx context.Context, after listKey) (page ListPage) {
	q := l.q
	atOnce := max(q.Limit+1, pagePaths) // the directory is read anew for each round, so a small page must not make many
	if q.Folders {
		atOnce = pagePaths // the rest of a round may lie in one folder
	}
	for {
		keys := l.next(after, atOnce)
		for _, p := range keys {
			if p.compare(after) <= 0 { // in a folder that the page has
				continue
			}
			if len(page.Secrets)+len(page.Folders) == q.Limit || page.Looked >= maxListLooks {
				page.Next = after.String()
				return page
			}
			after = p
			page.Looked++
			secret := l.secret(q.Scopes[p.scope], p.path)
			if secret == nil {
				continue
			}
			if name, _, nested := strings.Cut(p.path[len(q.Prefix):], "/"); nested && q.Folders {
				folder := q.Prefix + name + "/"
				page.Folders = append(page.Folders, folder)
				after = listKey{path: folder + "~"} // sorts after every character of a path
			} else {
				page.Secrets = append(page.Secrets, secret)
			}
		}
		if len(keys) < atOnce || ctx.Err() != nil {
			return page
		}
	}
}

// next returns up to limit keys after a key, over all scopes.
func (l lister) next(after listKey, limit int) []listKey {
	var keys []listKey
	for i, scope := range l.q.Scopes {
		from := after.path
		inclusive := i > after.scope
		if from < l.q.Prefix {
			from, inclusive = l.q.Prefix, true
		}
		for _, p := range l.paths(scope, from, inclusive, limit) {
			keys = append(keys, listKey{p, i})
		}
	}
	slices.SortFunc(keys, listKey.compare)
	return keys[:min(len(keys), limit)]
}

// paths of a scope from a path on that have the prefix.
func (l lister) paths(scope, from string, inclusive bool, limit int) (paths []string) {
	take := func(p string) bool {
		if p == from && !inclusive {
			return true
		}
		if !strings.HasPrefix(p, l.q.Prefix) || len(paths) == limit {
			return false
		}
		paths = append(paths, p)
		return true
	}
	if l.brief != nil {
		scanSorted(l.brief[scope], from, take)
	} else {
		scan(l.r, directoryKey(l.r, scope), 0, from, take)
	}
	return paths
}

// secret is the metadata of a key; nil where it is not to be shown.
func (l lister) secret(fullScope, path string) *fsmpb.Secret {
	scope, err := parseFullScope(fullScope, l.q.TrustDomain)
	if err != nil {
		return nil
	}
	r := readRecord(l.r, recordKey(l.r, scope, path), l.q.TrustDomain)
	if r == nil || !r.listed() || !r.listState().undeleted && !l.q.IncludeDeleted || l.q.Overdue && !r.head.GetOverdue() {
		return nil
	}
	return r.metadata(l.r, l.q.Now)
}

func validateList(a *fsmpb.Access, trustDomain string) error {
	if _, err := ParsePrefix(a.GetList().GetPrefix()); err != nil {
		return refuse("prefix")
	}
	return validScope(a.GetList().GetScope(), trustDomain, true)
}
