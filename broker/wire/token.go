package wire

import (
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
)

// Token is an agent's JWT-SVID, with the two claims that brokers and fronts need.
type Token struct {
	Text   string
	ID     spiffeid.ID
	Expiry time.Time
}

// ParseToken reads a token without verifying it, which only nodes do. It uses their JSON decoder, since encoding/json would also
// read a claim named SUB as the subject.
func ParseToken(token string) (*Token, error) {
	parts := strings.SplitN(token, ".", 3)
	if len(parts) < 3 {
		return nil, errors.New("the token is not a JWT")
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return nil, err
	}
	var claims struct {
		Subject string          `json:"sub"`
		Expiry  jwt.NumericDate `json:"exp"`
	}
	if err := json.Unmarshal(payload, &claims); err != nil {
		return nil, err
	}
	if time.Since(claims.Expiry.Time()) > jwt.DefaultLeeway {
		return nil, jwt.ErrExpired
	}
	id, err := spiffeid.FromString(claims.Subject)
	if err != nil {
		return nil, err
	}
	return &Token{token, id, claims.Expiry.Time()}, nil
}
