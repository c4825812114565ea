package seal

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/tink-crypto/tink-go/v2/jwt"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"google.golang.org/protobuf/proto"

	rsapb "github.com/tink-crypto/tink-go/v2/proto/jwt_rsa_ssa_pkcs1_go_proto"

	tinkpb "github.com/tink-crypto/tink-go/v2/proto/tink_go_proto"
)

// signingType is Tink's name for the private keys of RS256, which all clouds verify.
const signingType = "type.googleapis.com/google.crypto.tink.JwtRsaSsaPkcs1PrivateKey"

// Token is what a JWT says.
type Token struct {
	Issuer, Subject, Audience string
	IssuedAt, ExpiresAt       time.Time
	Claims                    map[string]any // further ones
}

// SignToken signs a JWT with the signing key of that ID. ErrNoKey where the keyring lacks it.
func (k *Keyring) SignToken(id uint32, t Token) (string, error) {
	signer := k.keys(SigningKey).signers[id]
	if signer == nil {
		return "", ErrNoKey
	}
	header := "JWT"
	token, err := jwt.NewRawJWT(&jwt.RawJWTOptions{
		TypeHeader: &header, Issuer: &t.Issuer, Subject: &t.Subject, Audience: &t.Audience,
		IssuedAt: &t.IssuedAt, NotBefore: &t.IssuedAt, ExpiresAt: &t.ExpiresAt, CustomClaims: t.Claims,
	})
	if err != nil {
		return "", errors.New("the token has a claim that is not valid") // Tink's error may show it
	}
	return signer.SignAndEncode(token)
}

// PublicJWK is the public half of a signing key as a JSON Web Key, with the members that every
// cloud reads. ErrNoKey where the keyring lacks the key.
func (k *Keyring) PublicJWK(id uint32) (string, error) {
	one, ok := k.keys(SigningKey).one(id)
	if !ok {
		return "", ErrNoKey
	}
	public, err := one.handle.Public()
	if err != nil {
		return "", fmt.Errorf("get public key: %w", err)
	}
	set, err := jwt.JWKSetFromPublicKeysetHandle(public)
	if err != nil {
		return "", fmt.Errorf("write public key: %w", err)
	}
	var jwks struct {
		Keys []struct {
			Kty string `json:"kty"`
			Use string `json:"use"`
			Alg string `json:"alg"`
			Kid string `json:"kid"`
			N   string `json:"n"`
			E   string `json:"e"`
		} `json:"keys"`
	}
	if err := json.Unmarshal(set, &jwks); err != nil || len(jwks.Keys) != 1 {
		return "", fmt.Errorf("%w: public key", ErrCorrupt)
	}
	text, err := json.Marshal(jwks.Keys[0])
	return string(text), err
}

// newSigners makes a signer for each key: a token is signed with the key that the log chose.
func (k keys) newSigners() (map[uint32]jwt.Signer, error) {
	signers := map[uint32]jwt.Signer{}
	for id := range k.ids {
		m := keyset.NewManagerFromHandle(k.handle)
		if err := m.SetPrimary(id); err != nil {
			return nil, fmt.Errorf("choose signing key: %w", err)
		}
		handle, err := m.Handle()
		if err != nil {
			return nil, fmt.Errorf("choose signing key: %w", err)
		}
		if signers[id], err = jwt.NewSigner(handle); err != nil {
			return nil, fmt.Errorf("%w: signing key", ErrCorrupt)
		}
	}
	return signers, nil
}

func signingKeyValue(key *tinkpb.Keyset_Key) ([]byte, error) {
	var k rsapb.JwtRsaSsaPkcs1PrivateKey
	if err := proto.Unmarshal(key.GetKeyData().GetValue(), &k); err != nil || len(k.GetD()) == 0 {
		return nil, fmt.Errorf("%w: signing key", ErrCorrupt)
	}
	return k.GetD(), nil
}
