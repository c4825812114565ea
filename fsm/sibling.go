package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// For each agent and path, a row counts the process scopes that hold a record which is not deleted. With it, a read answers "denied"
// if only another process of the same agent has the path, and "not found" if none has.

func (x *access) siblingsKey(s Scope, path string) []byte {
	return x.t.Opaque("siblings", s.TrustDomain, s.Tenant, s.Agent, path)
}

// inSibling reports whether another process of the caller's agent holds the path. The
// caller's own does not: its scope was searched first.
func (x *access) inSibling(path string) bool {
	return x.t.Get(TableSiblings, x.siblingsKey(ReadScopes(x.caller)[0], path), nil)
}

func (x *access) countSiblings(r *record, d int64) {
	key := x.siblingsKey(r.scope, r.path)
	var row fsmpb.Siblings
	x.t.Get(TableSiblings, key, &row)
	if row.Scopes = add(row.GetScopes(), d); row.Scopes == 0 {
		x.t.Delete(TableSiblings, key)
		return
	}
	x.t.Set(TableSiblings, key, &row)
}
