package oidc

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"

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

func parseKey(raw []byte) *fsmpb.OIDCKey {
	var k jose.JSONWebKey
	switch {
	case k.UnmarshalJSON(raw) != nil, !loginkey.Acceptable(k.Key), k.Use != "" && k.Use != "sig",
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
