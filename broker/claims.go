package broker

import (
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
)

// parsedToken is an agent's JWT-SVID, with the two claims that brokers and fronts need.
type parsedToken struct {
	text   string
	ID     spiffeid.ID
	Expiry time.Time
}

// parseToken reads a token without verifying it, which only nodes do. It uses their JSON decoder, since encoding/json would also
// read a claim named SUB as the subject.
func parseToken(token string) (*parsedToken, error) {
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
	return &parsedToken{token, id, claims.Expiry.Time()}, nil
}
