package fsm

import (
	"fmt"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// From level 3, each tenant has a directory of its scopes that list a secret. Only a scope's first and last secret change it.
// Keys are HMACs, so the rules can't find the scopes that were filled before: the leader does, and proposes indexScopes.

const maxIndexScopes = 256 // in one access

func scopeIndexKey(r Rows, s Scope) []byte { return r.Opaque("scopes", s.TrustDomain, s.Tenant) }

// indexScope adds a scope to its tenant's index, or removes it if it is empty.
func (x *access) indexScope(s Scope) {
	if x.st.Level < 3 {
		return
	}
	index := directory{x.t, scopeIndexKey(x.t, s)}
	if x.directory(s).empty() {
		index.remove(s.String())
	} else {
		index.add(s.String())
	}
}

// indexScopes may be repeated, and may name scopes that were emptied since the leader saw them.
func (x *access) indexScopes(op *fsmpb.IndexScopes) *fsmpb.Result {
	for _, name := range op.GetScopes() {
		s, _ := parseFullScope(name, x.st.TrustDomain) // it was validated
		x.indexScope(s)
	}
	x.st.ScopesIndexed = x.st.ScopesIndexed || op.GetComplete()
	x.detail = fmt.Sprintf("indexed %d scopes", len(op.GetScopes()))
	return granted()
}

func validateIndexScopes(a *fsmpb.Access, trustDomain string) error {
	scopes := a.GetIndexScopes().GetScopes()
	for _, scope := range scopes {
		if err := validScope(scope, trustDomain, false); err != nil {
			return err
		}
	}
	return require(len(scopes) <= maxIndexScopes, "number of scopes")
}
