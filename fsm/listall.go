package fsm

import (
	"context"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// grantAllScopes grants a scope together with the narrower ones. An agent sees its tenant's scope, but not what lies below it.
func (x *access) grantAllScopes(scope string) *fsmpb.Result {
	x.detail = "all scopes"
	if x.caller.Class == ClassAgent {
		return because(denied(), fsmpb.Reason_REASON_OWN_SCOPES_ONLY)
	}
	s, refused := x.namedScope(scope)
	switch {
	case refused != nil:
		return refused
	case !x.st.ScopesIndexed:
		return because(conflict(), fsmpb.Reason_REASON_SCOPES_NOT_INDEXED)
	}
	return listGrant(s)
}

// listAllScopes reads one page of the granted scope and the narrower ones, in the order of scope, then path. "*" sorts before every
// name, so a scope is directly followed by its narrower ones. Each scope counts as a look, which bounds a page that finds nothing.
func listAllScopes(ctx context.Context, r Rows, q ListQuery) (page ListPage, _ error) {
	if len(q.Scopes) != 1 {
		return page, ErrScope
	}
	granted, err := parseFullScope(q.Scopes[0], q.TrustDomain)
	if err != nil {
		return page, err
	}
	stem, hasNarrower := strings.CutSuffix(granted.String(), "*")
	firstScope, firstPath, _ := strings.Cut(q.After, " ")
	look := func(scope, path string) bool { // or end the page, so that the next one starts here
		if len(page.Secrets) == q.Limit || page.Looked == maxListLooks {
			page.Next = scope + " " + path
			return false
		}
		page.Looked++
		return true
	}
	scan(r, scopeIndexKey(r, granted), 0, max(firstScope, stem), func(scope string) bool {
		from := q.Prefix
		if scope == firstScope {
			from = max(from, firstPath)
		}
		if within := scope == stem || hasNarrower && strings.HasPrefix(scope, stem); !within || !look(scope, from) {
			return false
		}
		scan(r, directoryKey(r, scope), 0, from, func(path string) bool {
			if !strings.HasPrefix(path, q.Prefix) || !look(scope, path) {
				return false
			}
			if secret := (lister{r: r, q: q}).secret(scope, path); secret != nil {
				page.Secrets = append(page.Secrets, secret)
			}
			return true
		})
		return page.Next == "" && ctx.Err() == nil
	})
	return page, ctx.Err()
}
