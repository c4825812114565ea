package identity

import (
	"crypto/sha256"
	"errors"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
)

const (
	// KindJWT is the kind of a peer that proved itself with a JWT-SVID.
	KindJWT = "jwt"
	// Audience is the one audience of a JWT-SVID for hexrd.
	Audience = "hexr-vault"

	maxToken     = 8 << 10
	verifiedKept = 4096

	// SPIRE's Helm chart issues tokens for exactly one hour, and its clock may be ahead of ours.
	maxTokenAhead = time.Hour + clockSkew
	// clockSkew is also what go-spiffe allows for the iat and nbf claims.
	clockSkew = time.Minute
)

// ErrBadToken: it is no JWT-SVID for that audience, of this trust domain, signed by a key
// of its bundle, and valid now.
var ErrBadToken = errors.New("not a valid JWT-SVID")

// Tokens verifies JWT-SVIDs (SPIFFE JWT-SVID specification) more strictly than
// go-spiffe, which takes one audience of several, and a token a minute past its
// end. It remembers tokens that it verified, for as long as the bundle stays as
// it is. It is safe for concurrent use.
type Tokens struct {
	bundles  jwtbundle.Source
	trust    Trust
	now      func() time.Time
	verified *lru.Cache[[sha256.Size]byte, verifiedToken]
}

type verifiedToken struct {
	peer     Peer
	audience string
	bundle   *jwtbundle.Bundle
}

// NewTokens verifies tokens of the trust domains that are accepted, each with the authorities
// that bundles has for it.
func NewTokens(bundles jwtbundle.Source, trust Trust) (*Tokens, error) {
	verified, err := lru.New[[sha256.Size]byte, verifiedToken](verifiedKept)
	if err != nil {
		return nil, err
	}
	return &Tokens{bundles: bundles, trust: trust, now: time.Now, verified: verified}, nil
}

// known returns a token's peer from the cache, if the token has not expired and the bundle that verified it is still current.
func (t *Tokens) known(audience string, digest [sha256.Size]byte) (Peer, bool) {
	v, ok := t.verified.Get(digest)
	if !ok || v.audience != audience || !t.now().Before(v.peer.NotAfter) {
		return Peer{}, false
	}
	bundle, err := t.bundleOf(v.peer.ID)
	return v.peer, err == nil && bundle == v.bundle
}

// bundleOf has the keys that may sign tokens of an ID.
func (t *Tokens) bundleOf(id spiffeid.ID) (*jwtbundle.Bundle, error) {
	if !t.trust(id.TrustDomain()) {
		return nil, ErrWrongTrustDomain
	}
	return t.bundles.GetJWTBundleForTrustDomain(id.TrustDomain())
}

// VerifyFor returns the identity in a token for one audience. It refuses a token that has ended with ErrExpired, and any
// other bad one with ErrBadToken. Neither error quotes the token.
func (t *Tokens) VerifyFor(audience, token string) (Peer, error) {
	if len(token) > maxToken {
		return Peer{}, ErrBadToken
	}
	digest := sha256.Sum256([]byte(token))
	if peer, ok := t.known(audience, digest); ok {
		return peer, nil
	}
	claimed, err := jwtsvid.ParseInsecure(token, []string{audience})
	if err != nil {
		return Peer{}, ErrBadToken
	}
	bundle, err := t.bundleOf(claimed.ID)
	if err != nil {
		return Peer{}, ErrBadToken
	}
	// Pass only this bundle, so that no other trust domain's key can verify the token.
	svid, err := jwtsvid.ParseAndValidate(token, bundle, []string{audience})
	if err != nil || len(svid.Audience) != 1 || svid.ID.Path() == "" {
		return Peer{}, ErrBadToken
	}
	now := t.now()
	switch {
	case !now.Before(svid.Expiry):
		return Peer{}, ErrExpired
	case svid.Expiry.Sub(now) > maxTokenAhead:
		return Peer{}, ErrBadToken
	}
	peer := Peer{ID: svid.ID, NotAfter: svid.Expiry, Kind: KindJWT, Digest: digest}
	if iat, ok := svid.Claims["iat"].(float64); ok {
		peer.IssuedAt = time.Unix(int64(iat), 0)
	}
	t.verified.Add(digest, verifiedToken{peer, audience, bundle})
	return peer, nil
}
