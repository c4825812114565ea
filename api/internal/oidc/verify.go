// Package oidc verifies OIDC ID tokens against the issuers in the replicated state, and derives SPIFFE IDs from them.
// It never uses the network, and ignores the keys and key URLs that a token brings.
package oidc

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/refusal"
)

var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.ES256, jose.ES384}

// ErrExpired refuses a token whose exp has passed.
var ErrExpired = refuse("it has expired: get a new one")

func refuse(format string, args ...any) error {
	return refusal.New(codes.Unauthenticated, "BAD_ID_TOKEN", "the ID token was refused: "+fmt.Sprintf(format, args...))
}

// Token is a verified ID token.
type Token struct {
	ID      string       // the derived SPIFFE ID; a person's lacks the class, which As adds
	Expires time.Time    // at most a day from now, so that it fits into nanoseconds
	Login   *fsmpb.Login // what the log checks again; it lacks the login key
}

// Verify checks a token. Its error is a refusal that names the failed check. It may quote claims, so it is only for the caller.
func Verify(st *fsm.State, raw string, now time.Time) (Token, error) {
	var standard jwt.Claims
	var all claims
	token, err := jwt.ParseSigned(raw, algorithms)
	if err != nil || token.UnsafeClaimsWithoutVerification(&standard, &all) != nil {
		return Token{}, refuse("it is not a JWT signed with RS256, ES256 or ES384")
	}
	issuer, err := findIssuer(st.Signers.GetIssuers(), standard, all)
	if err != nil {
		return Token{}, err
	}
	notBefore := max(seconds(standard.NotBefore), seconds(standard.IssuedAt), 0)
	switch {
	case standard.Expiry == nil:
		return Token{}, refuse("it has no exp claim")
	case seconds(standard.Expiry) <= now.Unix():
		return Token{}, ErrExpired
	case notBefore > now.Add(fsm.OIDCLeeway).Unix():
		return Token{}, refuse("it is not valid yet: check the clocks of the issuer and the nodes")
	}
	key, err := findKey(issuer, standard.Issuer, token.Headers[0].KeyID, now)
	if err != nil {
		return Token{}, err
	}
	if public, err := x509.ParsePKIXPublicKey(key.GetPublicKey()); err != nil || token.Claims(public) != nil {
		return Token{}, refuse("its signature is invalid")
	}
	id, kind := "spiffe://"+st.TrustDomain+"/oidc/"+issuer.GetName(), kinds[issuer.GetKind()]
	for _, segment := range kind.path(all, issuer) {
		if segment == "" {
			return Token{}, refuse("a claim is missing: the kind %s needs %s", issuer.GetKind(), kind.needs)
		}
		id += "/" + oidcid.Escape(segment)
	}
	id = cmp.Or(keptSubject(st, all, issuer), id)
	return Token{
		ID: id, Expires: time.Unix(min(seconds(standard.Expiry), now.Add(24*time.Hour).Unix()), 0),
		Login: &fsmpb.Login{Issuer: issuer.GetNumber(), Url: standard.Issuer, Thumbprint: key.GetThumbprint(), NotBefore: notBefore * int64(time.Second)},
	}, nil
}

func seconds(date *jwt.NumericDate) int64 {
	if date == nil {
		return 0
	}
	return int64(*date)
}

// findIssuer narrows the issuers by URL, audience and owner. The state machine makes sure that at most one remains.
func findIssuer(issuers []*fsmpb.OIDCIssuer, standard jwt.Claims, all claims) (*fsmpb.OIDCIssuer, error) {
	var audiences []string
	ownerClaim := ""
	for _, issuer := range issuers {
		if issuer.KeySet(standard.Issuer) == nil {
			continue
		}
		if !slices.Contains(audiences, issuer.GetAudience()) {
			audiences = append(audiences, issuer.GetAudience())
		}
		if !isFor(issuer, standard.Audience, all.text("azp")) {
			continue
		}
		if ownerClaim = kinds[issuer.GetKind()].owner; ownerClaim == "" || all.text(ownerClaim) == issuer.GetOwnerId() {
			return issuer, nil
		}
	}
	switch {
	case ownerClaim != "":
		return nil, refuse("wrong owner: its %s %.32q is not the issuer's --owner-id", ownerClaim, all.text(ownerClaim))
	case len(audiences) > 0:
		return nil, refuse("wrong audience: request a token with exactly one audience, from %q; a person's may have more, if its azp is that one", audiences)
	}
	return nil, refuse("unknown issuer %.256q: an administrator must run `hexrd oidc add` on a node", standard.Issuer)
}

// isFor reports whether a token is meant for this cluster. A workload chooses its audiences, and each of them could replay its token,
// so it must have only one. For people the provider chooses, and azp names the one client that received the token.
func isFor(issuer *fsmpb.OIDCIssuer, audiences jwt.Audience, azp string) bool {
	ours := issuer.GetAudience()
	return audiences.Contains(ours) && (len(audiences) == 1 || issuer.GetKind() == oidcid.People && azp == ours)
}

// findKey picks one key, so a token costs at most one signature check. OIDC allows a token without a kid if there is only one key.
func findKey(issuer *fsmpb.OIDCIssuer, url, kid string, now time.Time) (*fsmpb.OIDCKey, error) {
	unknown := func(why string) error { return refusal.New(codes.Unavailable, "UNKNOWN_ISSUER_KEY", why) }
	set := issuer.KeySet(url)
	if !issuer.GetStaticKeys() && now.Sub(time.Unix(0, set.GetConfirmedAt())) > fsm.OIDCKeyLifetime {
		return nil, unknown("the issuer's keys have not been confirmed for seven days: an operator must run `hexrd oidc sync`")
	}
	for _, key := range set.GetKeys() {
		if key.GetId() == kid || kid == "" && len(set.GetKeys()) == 1 {
			return key, nil
		}
	}
	if issuer.GetStaticKeys() { // no sync will bring the key, so the client must not wait for one
		return nil, refuse("its signing key is unknown: an administrator must update the issuer's keys with `hexrd oidc add --replace --jwks`")
	}
	return nil, unknown("the ID token's signing key is unknown: retry in a minute, and check that `hexrd oidc sync` is running")
}
