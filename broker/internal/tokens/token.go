// Package tokens gets the short-lived access tokens that a broker sends instead of a stored secret: from OAuth client
// credentials, refresh tokens, GitHub App keys and cloud roles. No error quotes a secret or a provider's response.
package tokens

import (
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/client"
)

const (
	// defaultLife applies if the provider does not say when a token expires.
	defaultLife = 15 * time.Minute
	// minAge is how old a rejected token must be to be replaced. An agent can provoke a 401 at will.
	minAge = time.Minute
)

// Token is an access token. It is safe for concurrent use.
type Token struct {
	Value client.Value

	issued, expires time.Time
	rejected        atomic.Bool
}

// NewToken uses wall-clock times, because the monotonic clock stops while a laptop sleeps.
func NewToken(value string, issued, expires time.Time) *Token {
	if !expires.After(issued) {
		expires = issued.Add(defaultLife)
	}
	return &Token{Value: client.NewValue([]byte(value)), issued: issued.Round(0), expires: expires.Round(0)}
}

// Reject notes that a service responded with 401, so that a later request replaces the token.
func (t *Token) Reject() { t.rejected.Store(true) }

// valid reports whether the token is worth sending.
func (t *Token) valid() bool {
	return t != nil && time.Now().Before(t.expires) && (!t.rejected.Load() || time.Since(t.issued) < minAge)
}

// fresh reports whether the token is in the first half of its life.
func (t *Token) fresh() bool {
	return t.valid() && time.Since(t.issued) < time.Until(t.expires)
}
