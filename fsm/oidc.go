package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

const (
	maxIssuers    = 64
	maxIssuerURLs = 2   // the old and the new one, while an issuer moves
	maxIssuerKeys = 100 // for each URL
)

// issuerKinds says how far each kind of issuer is trusted.
var issuerKinds = map[string]struct {
	ci        bool // any job on the service can get a token for any audience
	exactOnly bool // anybody may have an account, and there is no owner to pin
	people    bool
}{"kubernetes": {}, "github": {ci: true}, "gitlab": {ci: true}, "generic": {exactOnly: true}, oidcid.People: {people: true}}

// OIDCIssuerOf returns the issuer NAME for an ID under oidc/NAME, or nil.
func (st *State) OIDCIssuerOf(id string) *fsmpb.OIDCIssuer {
	if len(st.Signers.GetIssuers()) == 0 {
		return nil
	}
	path, ok := strings.CutPrefix(id, scheme+st.TrustDomain+"/oidc/")
	if !ok {
		return nil
	}
	name, _, _ := strings.Cut(path, "/")
	return st.Signers.Issuer(name)
}

// checkIssuerRule says why a rule can't apply to an ID that comes from an OIDC issuer. The rule may be older than the issuer, so
// this is checked for every access, and not only when the rule is added.
func (st *State) checkIssuerRule(id string, r *fsmpb.IdentityRule) error {
	switch kind := issuerKinds[st.OIDCIssuerOf(id).GetKind()]; {
	case kind.people:
		return st.checkPersonRule(id, r)
	case kind.exactOnly && isPattern(splitID(r.GetId())):
		return errors.New("anybody may get a token from a generic issuer, so name each of its callers by its whole ID")
	case kind.ci && ruleClasses[r.GetClass()] == ClassBroker:
		return errors.New("a CI job can get a token for any audience, so it cannot be a broker")
	}
	return nil
}

// oidcAdd adds or replaces an issuer. A replacement keeps the synced keys of the URLs that remain. It revokes the callers' SVIDs,
// unless it only adds a URL or changes keys.
func (x *access) oidcAdd(op *fsmpb.OIDCAdd) *fsmpb.Result {
	issuer := proto.CloneOf(op.GetIssuer())
	old := x.st.Signers.Issuer(issuer.GetName())
	x.detail = fmt.Sprintf("oidc %s kind=%s audience=%s owner=%s", issuer.GetName(), issuer.GetKind(), issuer.GetAudience(), issuer.GetOwnerId())
	if app := issuer.GetSignIn(); app != nil {
		if app.GetTrustUnverifiedEmail() {
			x.detail += " trust-unverified-email"
		}
		x.detail += " domains=" + strings.Join(app.GetEmailDomains(), ",")
	}
	for i, set := range issuer.GetKeySets() {
		x.detail += " " + set.GetUrl()
		set.ConfirmedAt = x.st.Time
		was := old.KeySet(set.GetUrl())
		if was != nil && old.GetStaticKeys() == issuer.GetStaticKeys() && (!old.GetStaticKeys() || keyChanges(was, set) == "") {
			issuer.KeySets[i] = was
		}
	}
	x.detail += keyChanges(nil, op.GetIssuer().GetKeySets()[0])
	issuer.Number = x.st.nextSigner()
	if old != nil && covers(issuer, old) {
		issuer.Number = old.GetNumber()
	}
	switch {
	case old != nil && !op.GetReplace() && !proto.Equal(old, issuer):
		return because(conflict(), fsmpb.Reason_REASON_ISSUER_EXISTS)
	case slices.ContainsFunc(x.st.Signers.GetIssuers(), func(o *fsmpb.OIDCIssuer) bool { return o != old && shareTokens(o, issuer) }):
		return because(conflict(), fsmpb.Reason_REASON_ISSUER_OVERLAPS)
	case old == nil && len(x.st.Signers.GetIssuers()) >= maxIssuers:
		return because(overQuota(), fsmpb.Reason_REASON_LIST_FULL)
	}
	x.st.setIssuer(issuer.GetName(), issuer)
	return granted()
}

// covers reports whether a accepts all claims that b accepts, and derives the same IDs from them.
func covers(a, b *fsmpb.OIDCIssuer) bool {
	return a.GetKind() == b.GetKind() && a.GetAudience() == b.GetAudience() && a.GetOwnerId() == b.GetOwnerId() &&
		slices.Equal(a.GetSignIn().GetEmailDomains(), b.GetSignIn().GetEmailDomains()) &&
		a.GetSignIn().GetTrustUnverifiedEmail() == b.GetSignIn().GetTrustUnverifiedEmail() &&
		!slices.ContainsFunc(b.GetKeySets(), func(s *fsmpb.OIDCKeySet) bool { return a.KeySet(s.GetUrl()) == nil })
}

// shareTokens reports whether one token could be valid for both issuers, and so have two identities.
func shareTokens(a, b *fsmpb.OIDCIssuer) bool {
	return a.GetAudience() == b.GetAudience() && (a.GetKind() != b.GetKind() || a.GetOwnerId() == b.GetOwnerId()) &&
		slices.ContainsFunc(b.GetKeySets(), func(s *fsmpb.OIDCKeySet) bool { return a.KeySet(s.GetUrl()) != nil })
}

func (x *access) oidcRemove(op *fsmpb.OIDCRemove) *fsmpb.Result {
	x.detail = "oidc " + op.GetName()
	if x.st.Signers.Issuer(op.GetName()) == nil {
		return because(notFound(), fsmpb.Reason_REASON_NO_OIDC_ISSUER)
	}
	x.st.setIssuer(op.GetName(), nil)
	return granted()
}

// oidcSetKeys replaces or confirms the keys of one issuer URL. The row's version is the number of keys.
func (x *access) oidcSetKeys(op *fsmpb.OIDCSetKeys) *fsmpb.Result {
	given := op.GetKeySet()
	x.detail, x.version = "oidc "+op.GetName()+" keys of "+given.GetUrl(), uint64(len(given.GetKeys()))
	issuer := proto.CloneOf(x.st.Signers.Issuer(op.GetName()))
	set := issuer.KeySet(given.GetUrl())
	switch {
	case set == nil:
		return because(notFound(), fsmpb.Reason_REASON_NO_OIDC_ISSUER)
	case issuer.GetStaticKeys():
		return because(denied(), fsmpb.Reason_REASON_STATIC_KEYS)
	}
	x.detail += keyChanges(set, given)
	set.Keys, set.ConfirmedAt = given.GetKeys(), x.st.Time
	x.st.setIssuer(op.GetName(), issuer)
	return granted()
}

// keyChanges lists the thumbprints of added and removed keys for the audit.
func keyChanges(before, after *fsmpb.OIDCKeySet) string {
	var changes strings.Builder
	list := func(sign string, in, notIn *fsmpb.OIDCKeySet) {
		for _, k := range in.GetKeys() {
			if !slices.ContainsFunc(notIn.GetKeys(), func(o *fsmpb.OIDCKey) bool { return o.GetThumbprint() == k.GetThumbprint() && o.GetId() == k.GetId() }) {
				changes.WriteString(sign + k.GetThumbprint())
			}
		}
	}
	list(" +", after, before)
	list(" -", before, after)
	return changes.String()
}

func hasThumbprint(set *fsmpb.OIDCKeySet, thumbprint string) bool {
	return slices.ContainsFunc(set.GetKeys(), func(k *fsmpb.OIDCKey) bool { return k.GetThumbprint() == thumbprint })
}

// setIssuer replaces the issuer with this name; nil removes it.
func (st *State) setIssuer(name string, issuer *fsmpb.OIDCIssuer) {
	all := st.editSigners()
	at, found := slices.BinarySearchFunc(all.Issuers, name, func(i *fsmpb.OIDCIssuer, name string) int { return strings.Compare(i.GetName(), name) })
	if found {
		all.Issuers = slices.Delete(all.Issuers, at, at+1)
	}
	if issuer != nil {
		all.Issuers, all.Last = slices.Insert(all.Issuers, at, issuer), max(all.GetLast(), issuer.GetNumber())
	}
}

func validateOIDCAdd(a *fsmpb.Access, _ string) error {
	issuer := a.GetOidcAdd().GetIssuer()
	kind, known := issuerKinds[issuer.GetKind()]
	owner, sets := issuer.GetOwnerId(), issuer.GetKeySets()
	switch {
	case !known:
		return refuse("--kind: use kubernetes, github, gitlab, generic or people")
	case !validWord(issuer.GetAudience()):
		return refuse("--audience: use up to 256 ASCII characters without spaces")
	case kind.ci && (!validSegment(owner) || strings.Trim(owner, "0123456789") != "" || owner[0] == '0'):
		return refuse("--owner-id: give the numeric ID of your GitHub owner or GitLab namespace, because anybody can get a token from this issuer")
	case !kind.ci && owner != "":
		return refuse("--owner-id: only the kinds github and gitlab have an owner")
	case len(sets) == 0, len(sets) > maxIssuerURLs, len(sets) > 1 && sets[0].GetUrl() == sets[1].GetUrl():
		return refuse("--issuer: give the issuer's URL, or two different ones while it moves")
	}
	for _, set := range sets {
		if err := validKeySet(set, issuer.GetStaticKeys()); err != nil {
			return err
		}
	}
	return cmp.Or(validSignIn(issuer), validIssuerName(issuer.GetName()))
}

func validateOIDCRemove(a *fsmpb.Access, _ string) error {
	return validIssuerName(a.GetOidcRemove().GetName())
}

func validateOIDCSetKeys(a *fsmpb.Access, _ string) error {
	if err := validIssuerName(a.GetOidcSetKeys().GetName()); err != nil {
		return err
	}
	return validKeySet(a.GetOidcSetKeys().GetKeySet(), true)
}

func validIssuerName(name string) error {
	return require(validSegment(name), "name: use up to 63 letters, digits, dots, dashes and underscores")
}

// validKeySet wants an HTTPS URL only where keysync must fetch the keys. Kubernetes allows any string as its issuer.
func validKeySet(set *fsmpb.OIDCKeySet, withKeys bool) error {
	host, https := strings.CutPrefix(set.GetUrl(), "https://")
	switch {
	case !validWord(set.GetUrl()), !withKeys && (!https || host == "" || host[0] == '/' || strings.ContainsAny(host, "?#@")):
		return refuse("--issuer: use an https:// URL of up to 256 characters without a query, exactly as in the tokens' iss claim")
	case withKeys != (len(set.GetKeys()) > 0), len(set.GetKeys()) > maxIssuerKeys:
		return refuse("jwks: an issuer has 1 to 100 keys")
	}
	for _, k := range set.GetKeys() {
		if !validText(k.GetId(), maxText) || !validPublicKey(k.GetPublicKey()) || !validSegment(k.GetThumbprint()) {
			return refuse("jwks: a key or its kid is too long")
		}
	}
	return nil
}

func validWord(s string) bool {
	return s != "" && len(s) <= maxText && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}
