// Package credential defines the stored secrets that brokers exchange for access tokens. Commands write them, brokers read
// them, and nodes treat them as opaque bytes.
package credential

import (
	"encoding/json"
	"errors"
	"time"
)

// Grant is the secret of a REFRESH_TOKEN exchange. It includes the access token, because some providers revoke that token at
// each refresh, so all brokers must share it. This is a stored format: only add fields.
type Grant struct {
	ClientSecret string `json:"client_secret,omitempty"` // empty for a public client
	RefreshToken string `json:"refresh_token"`

	AccessToken string    `json:"access_token,omitempty"` // if empty, the first use fetches one
	IssuedAt    time.Time `json:"issued_at,omitzero"`
	ExpiresAt   time.Time `json:"expires_at,omitzero"` // zero if the provider did not say

	// Revoked tells all brokers that the provider rejected the refresh token for good.
	Revoked bool `json:"revoked,omitempty"`
}

// Encode returns the secret to store.
func (g Grant) Encode() ([]byte, error) {
	return json.Marshal(g) //nolint:gosec // the result is a secret's value
}

// ParseGrant reads a stored secret. Its error quotes none of it.
func ParseGrant(secret []byte) (Grant, error) {
	var g Grant
	if json.Unmarshal(secret, &g) != nil || g.RefreshToken == "" {
		return Grant{}, errors.New("the value is not an OAuth grant")
	}
	return g, nil
}
