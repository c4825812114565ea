// Package oidctest signs OIDC ID tokens for tests.
package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"maps"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Claims are the payload of a token.
type Claims = map[string]any

// Issuer has one signing key. Its methods panic if that key is unusable.
type Issuer struct {
	URL, Audience string
	Key           jose.JSONWebKey // private
}

// New returns an issuer with a new ES256 key.
func New(url, audience string) Issuer {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	return Issuer{url, audience, jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"}}
}

// JWKS returns the issuer's public key as a JSON Web Key Set.
func (i Issuer) JWKS() []byte {
	return must(json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.Key.Public()}}))
}

// Token signs a token that is valid for an hour. Later claims override earlier ones, and nil removes a claim.
func (i Issuer) Token(claims ...Claims) string {
	all := Claims{"iss": i.URL, "aud": i.Audience, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	for _, c := range claims {
		maps.Copy(all, c)
	}
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(i.Key.Algorithm), Key: i.Key}, nil))
	return must(jwt.Signed(signer).Claims(all).Serialize())
}

// ServiceAccount returns the claims that name a Kubernetes service account.
func ServiceAccount(namespace, name string) Claims {
	return Claims{
		"sub":           "system:serviceaccount:" + namespace + ":" + name,
		"kubernetes.io": Claims{"namespace": namespace, "serviceaccount": Claims{"name": name}},
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
