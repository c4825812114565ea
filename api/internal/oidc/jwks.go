package oidc

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/loginkey"
)

// ParseKeys returns the public signing keys of a JSON Web Key Set, in an order that does not depend on the set's. It skips keys
// that hexrd can't use, so that an issuer may publish new kinds.
func ParseKeys(jwks []byte) ([]*fsmpb.OIDCKey, error) {
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(jwks, &set) != nil {
		return nil, errors.New(`jwks: not a JSON Web Key Set, which has the form {"keys": [...]}`)
	}
	var keys []*fsmpb.OIDCKey
	for _, raw := range set.Keys {
		if key := parseKey(raw); key != nil {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("jwks: no public signing key for RS256 (2048 to 4096 bits), ES256 or ES384")
	}
	slices.SortFunc(keys, func(a, b *fsmpb.OIDCKey) int {
		return cmp.Or(cmp.Compare(a.GetThumbprint(), b.GetThumbprint()), cmp.Compare(a.GetId(), b.GetId()))
	})
	return keys, nil
}

// bareKey removes what makes go-jose refuse a good key: base64 padding, and the certificate fields, which hexrd doesn't use.
// Some issuers' certificates have a negative serial number, for example.
func bareKey(raw []byte) []byte {
	var fields map[string]any
	if json.Unmarshal(raw, &fields) != nil {
		return nil
	}
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(fields, name)
	}
	for _, name := range []string{"n", "e", "x", "y"} {
		if number, ok := fields[name].(string); ok {
			fields[name] = strings.TrimRight(number, "=")
		}
	}
	bare, _ := json.Marshal(fields) // they were just unmarshalled
	return bare
}

func parseKey(raw []byte) *fsmpb.OIDCKey {
	var k jose.JSONWebKey
	switch {
	case k.UnmarshalJSON(bareKey(raw)) != nil, !loginkey.Acceptable(k.Key), k.Use != "" && k.Use != "sig",
		k.Algorithm != "" && !slices.Contains(algorithms, jose.SignatureAlgorithm(k.Algorithm)):
		return nil
	}
	der, err := x509.MarshalPKIXPublicKey(k.Key)
	if err != nil {
		return nil
	}
	thumbprint, err := k.Thumbprint(crypto.SHA256)
	if err != nil {
		return nil
	}
	return &fsmpb.OIDCKey{Id: k.KeyID, PublicKey: der, Thumbprint: base64.RawURLEncoding.EncodeToString(thumbprint)}
}
