package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

const (
	// OIDCLeeway is how far an issuer's clock may run ahead. It applies to a token's nbf and iat, and not to its exp.
	OIDCLeeway = time.Minute
	// OIDCKeyLifetime is how long an issuer's keys are trusted after keysync last confirmed them.
	OIDCKeyLifetime = oidcid.KeyLifetime

	loginLifetime       = int64(30 * time.Minute)
	brokerTokenLifetime = int64(15 * time.Minute)
	maxLoginKeys        = 256
	maxPublicKey        = 600 // bytes; RSA-4096 needs 550
	maxSigners          = 5   // of a use: three for the agent's token, and two for the broker's SVID
)

// login grants an X.509-SVID or a Vault token for an ID token. The entry node verified the token against its own state, which may lag. So the
// log checks that the issuer and its key are still trusted.
func (x *access) login(op *fsmpb.Login) *fsmpb.Result {
	issuer := x.st.OIDCIssuerOf(x.caller.ID)
	set := issuer.KeySet(op.GetUrl())
	x.detail = "login with issuer key " + op.GetThumbprint()
	switch {
	case issuer.GetNumber() != op.GetIssuer(), !hasThumbprint(set, op.GetThumbprint()),
		!issuer.GetStaticKeys() && x.st.Time-set.GetConfirmedAt() > int64(OIDCKeyLifetime),
		op.GetNotBefore() > x.st.Time+int64(OIDCLeeway):
		return signerChanged()
	}
	lifetime := loginLifetime
	if op.GetVaultToken() {
		lifetime = x.st.vaultTokenLifetime()
	}
	return x.grantSVID(op.GetLoginKey(), x.st.Time+lifetime, issuer.GetNumber())
}

// brokerToken grants a JWT-SVID for a broker of the agent's tenant. The token never outlives the agent's certificate, and is
// revoked with it.
func (x *access) brokerToken(op *fsmpb.BrokerToken) *fsmpb.Result {
	x.detail = "broker " + op.GetBroker()
	if broker, err := x.st.Caller(op.GetBroker()); err != nil || broker.Class != ClassBroker || broker.Tenant != x.caller.Tenant {
		return because(denied(), fsmpb.Reason_REASON_NOT_OWN_BROKER)
	}
	return x.grantSVID(op.GetLoginKey(), min(x.st.Time+brokerTokenLifetime, x.a.GetExpires()), x.a.GetSigners()...)
}

func signerChanged() *fsmpb.Result { return because(denied(), fsmpb.Reason_REASON_SIGNER_CHANGED) }

// grantSVID lets the entry node sign with its login key.
func (x *access) grantSVID(loginKey []byte, expires int64, dependsOn ...uint64) *fsmpb.Result {
	if !x.st.IsMember(x.a.GetNode()) {
		return signerChanged()
	}
	x.detail += fmt.Sprintf(", login key %.8x", sha256.Sum256(loginKey))
	signers := append([]uint64{x.st.trustLoginKey(x.a.GetNode(), loginKey, expires)}, dependsOn...)
	return fsmpb.Granted(&fsmpb.Result_SvidGrant{SvidGrant: &fsmpb.SVIDGrant{Signers: signers, Expires: expires}})
}

// trustLoginKey makes all nodes trust a key at least until a time, and returns its number. A key enters the state with its first
// grant, so a cluster without logins has none. It is kept longer than needed, so that few grants change the state.
func (st *State) trustLoginKey(node string, public []byte, until int64) uint64 {
	same := func(k *fsmpb.LoginKey) bool { return k.GetNode() == node && bytes.Equal(k.GetPublicKey(), public) }
	key := &fsmpb.LoginKey{Number: st.nextSigner(), Node: node, PublicKey: public, KeepUntil: st.Time + 2*loginLifetime}
	if at := slices.IndexFunc(st.Signers.GetKeys(), same); at >= 0 {
		known := st.Signers.GetKeys()[at]
		if key.Number = known.GetNumber(); known.GetKeepUntil() >= until {
			return key.GetNumber()
		}
	}
	st.dropLoginKeys(func(k *fsmpb.LoginKey) bool { return same(k) || k.GetKeepUntil() < st.Time })
	all := st.editSigners()
	all.Keys = append(all.Keys[max(0, len(all.Keys)+1-maxLoginKeys):], key)
	all.Last = max(all.GetLast(), key.GetNumber())
	return key.GetNumber()
}

// dropLoginKeys revokes everything that these keys signed.
func (st *State) dropLoginKeys(drop func(*fsmpb.LoginKey) bool) {
	if slices.ContainsFunc(st.Signers.GetKeys(), drop) {
		all := st.editSigners()
		all.Keys = slices.DeleteFunc(all.Keys, drop)
	}
}

// nextSigner numbers a new signer by the entry's time. A restored cluster therefore reuses no number, and a node can tell a
// signer that was removed from one that it has not applied yet.
func (st *State) nextSigner() uint64 { return max(st.Signers.GetLast()+1, uint64(st.Time)) }

// editSigners replaces the signers with a copy whose lists the caller may change.
func (st *State) editSigners() *fsmpb.Signers {
	old := st.Signers
	st.Signers = &fsmpb.Signers{Issuers: slices.Clone(old.GetIssuers()), Keys: slices.Clone(old.GetKeys()), Last: old.GetLast()}
	return st.Signers
}

func validPublicKey(der []byte) bool { return len(der) > 0 && len(der) <= maxPublicKey }

func validateLogin(a *fsmpb.Access, _ string) error {
	op := a.GetLogin()
	return require(validPublicKey(op.GetLoginKey()) && validText(op.GetUrl(), maxText) && validSegment(op.GetThumbprint()), "login")
}

func validateBrokerToken(a *fsmpb.Access, _ string) error {
	op := a.GetBrokerToken()
	switch {
	case a.GetSvid() != fsmpb.SVIDKind_SVID_KIND_X509:
		return refuse("a broker token needs the agent's X.509-SVID")
	case !validID(op.GetBroker()):
		return refuse("audience: use the broker's SPIFFE ID")
	}
	return require(validPublicKey(op.GetLoginKey()), "login key")
}
