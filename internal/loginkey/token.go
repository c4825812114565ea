package loginkey

import (
	"crypto/sha256"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/hexrdev/hexrd/fsm"
)

type claims struct {
	jwt.Claims
	Origin int64 `json:"origin_ms"` // SVID.IssuedAt
}

// Token signs a JWT-SVID for one audience.
func (k Key) Token(s SVID, audience string) (string, error) {
	key := jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: k.private, KeyID: nameOf(s.Signers)}}
	signer, err := jose.NewSigner(key, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(claims{Origin: s.IssuedAt.UnixMilli(), Claims: jwt.Claims{
		Subject: s.ID, Audience: jwt.Audience{audience}, IssuedAt: jwt.NewNumericDate(time.Now()), Expiry: jwt.NewNumericDate(s.Expires),
	}}).Serialize()
}

// Tokens verifies what Key.Token signed. A broker sends the same token with every request, so Tokens remembers valid signatures.
// It is safe for concurrent use.
type Tokens struct{ verified *lru.Cache[presented, SVID] }

type presented struct {
	audience string
	digest   [sha256.Size]byte
}

const verifiedKept = 4096

// NewTokens returns a verifier for one cluster.
func NewTokens() (Tokens, error) {
	verified, err := lru.New[presented, SVID](verifiedKept)
	return Tokens{verified}, err
}

// Known returns a token's SVID if Verify has accepted it before, and it is still valid. It does not parse the token.
func (t Tokens) Known(st *fsm.State, audience, raw string) (SVID, bool) {
	s, ok := t.verified.Get(presented{audience, sha256.Sum256([]byte(raw))})
	return s, ok && st.Signers.Has(s.Signers) && time.Now().Before(s.Expires)
}

// Verify verifies a token for exactly this audience.
func (t Tokens) Verify(st *fsm.State, audience, raw string) (SVID, error) {
	token, err := jwt.ParseSigned(raw, []jose.SignatureAlgorithm{jose.ES256})
	if err != nil {
		return SVID{}, ErrOtherSigner
	}
	signers, key, err := resolve(st, token.Headers[0].KeyID)
	if err != nil {
		return SVID{}, err
	}
	var c claims
	if token.Claims(key, &c) != nil || len(c.Audience) != 1 || c.Audience[0] != audience || !time.Now().Before(c.Expiry.Time()) {
		return SVID{}, ErrInvalid
	}
	s := SVID{c.Subject, c.Expiry.Time(), signers, time.UnixMilli(c.Origin)}
	t.verified.Add(presented{audience, sha256.Sum256([]byte(raw))}, s)
	return s, nil
}
