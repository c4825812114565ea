// Package credential defines the stored secrets that brokers exchange for access tokens. Commands write them, brokers read
// them, and nodes only insert a replaced client secret.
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

	// Revoked says that the provider rejected the refresh token at the last attempt. Brokers then wait until RetryAt.
	Revoked    bool      `json:"revoked,omitempty"`
	Rejections uint      `json:"rejections,omitempty"` // in a row
	RetryAt    time.Time `json:"retry_at,omitzero"`
}

// NoRefreshToken is the RefreshToken of a grant that expires with its access token. Stored grants contain this text.
const NoRefreshToken = "hexrd:none"

var errNoGrant = errors.New("the value is not an OAuth grant")

// Encode returns the secret to store.
func (g Grant) Encode() ([]byte, error) {
	return json.Marshal(g) //nolint:gosec // the result is a secret's value
}

// ParseGrant reads a stored secret. Its error quotes none of it.
func ParseGrant(secret []byte) (Grant, error) {
	var g Grant
	if json.Unmarshal(secret, &g) != nil || g.RefreshToken == "" {
		return Grant{}, errNoGrant
	}
	return g, nil
}

// WithClientSecret returns a stored grant with the given client secret, and keeps fields that this version does not know.
// A client secret that brokers have not tried yet ends their back-off, because the old one may have caused it.
func WithClientSecret(grant []byte, clientSecret string) ([]byte, error) {
	var fields map[string]any
	if json.Unmarshal(grant, &fields) != nil || fields == nil {
		return nil, errNoGrant
	}
	if fields["client_secret"] != clientSecret {
		fields["client_secret"] = clientSecret
		delete(fields, "revoked")
		delete(fields, "rejections")
		delete(fields, "retry_at")
	}
	return json.Marshal(fields)
}
