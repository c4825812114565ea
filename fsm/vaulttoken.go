package fsm

import (
	"cmp"
	"slices"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A Vault token is a bearer token for the Vault-compatible routes. It is a credential of its own kind, so the rules for JWT-SVIDs
// never apply to it, and no broker can act with one.

// vaultOperations are what a Vault token may ask for, apart from another token.
var vaultOperations = []audit.Operation{
	audit.OpGet, audit.OpPut, audit.OpList, audit.OpDelete, audit.OpUndelete, audit.OpDestroy, audit.OpDescribe, audit.OpVersions,
}

// checkVaultToken refuses an access that presents or requests a Vault token and may not. It returns nil for all others.
func (x *access) checkVaultToken() *fsmpb.Result {
	presents := x.a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_VAULT_TOKEN
	switch {
	case !presents && !requestsVaultToken(x.a):
		return nil
	case !x.st.Settings.GetVaultApi():
		return because(denied(), fsmpb.Reason_REASON_VAULT_API_OFF)
	case !slices.Contains(writers, x.caller.Class):
		return because(denied(), fsmpb.Reason_REASON_NO_VAULT_CLASS)
	case presents && x.a.GetVaultToken() == nil && !slices.Contains(vaultOperations, x.audited):
		return denied()
	}
	return nil
}

func requestsVaultToken(a *fsmpb.Access) bool {
	return a.GetVaultToken() != nil || a.GetLogin().GetVaultToken()
}

func (st *State) vaultTokenLifetime() int64 {
	return cmp.Or(st.Settings.GetVaultTokenTtl(), loginLifetime)
}

// vaultToken grants a token for a certificate or for another token. It never outlives that credential, and is revoked with it.
func (x *access) vaultToken(op *fsmpb.VaultToken) *fsmpb.Result {
	expires := min(x.st.Time+min(cmp.Or(op.GetTtl(), loginLifetime), x.st.vaultTokenLifetime()), x.a.GetExpires())
	res := x.grantSVID(op.GetLoginKey(), expires, x.a.GetSigners()...)
	grant := res.GetSvidGrant()
	if grant == nil {
		return res
	}
	own := grant.GetSigners()[0] // it may have signed the caller's credential too
	grant.Signers = append([]uint64{own}, slices.DeleteFunc(grant.Signers, func(n uint64) bool { return n == own })...)
	if len(grant.Signers) > maxSigners {
		return because(invalid(), fsmpb.Reason_REASON_TOKEN_CHAIN)
	}
	return res
}

func validateVaultToken(a *fsmpb.Access, _ string) error {
	op := a.GetVaultToken()
	return cmp.Or(
		require(a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_X509 || a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_VAULT_TOKEN,
			"a Vault token needs an X.509-SVID or another Vault token"),
		require(op.GetTtl() >= 0, "ttl"),
		require(validPublicKey(op.GetLoginKey()), "login key"))
}
