package seal

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/tink-crypto/tink-go/v2/jwt"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/seal/sealpb"
)

// signed is a token that the key of that ID signs.
func signed(t *testing.T, k *Keyring, id uint32) string {
	t.Helper()
	now := time.Now()
	token, err := k.SignToken(id, Token{Issuer: "https://i.example", Subject: "s", Audience: "a", IssuedAt: now, ExpiresAt: now.Add(time.Minute)})
	must(t, err)
	return token
}

// verifies reports whether the public half of a key verifies a token.
func verifies(t *testing.T, k *Keyring, id uint32, token string) bool {
	t.Helper()
	jwk, err := k.PublicJWK(id)
	must(t, err)
	public, err := jwt.JWKSetToPublicKeysetHandle([]byte(`{"keys":[` + jwk + `]}`))
	must(t, err)
	verifier, err := jwt.NewVerifier(public)
	must(t, err)
	issuer, audience := "https://i.example", "a"
	rules, err := jwt.NewValidator(&jwt.ValidatorOpts{ExpectedIssuer: &issuer, ExpectedAudience: &audience, IgnoreTypeHeader: true})
	must(t, err)
	_, err = verifier.VerifyAndDecode(token, rules)
	return err == nil
}

// TestSigningKeys takes signing keys from a node that makes them to one that gets them. A keyring may
// have none, and the last one may leave it.
func TestSigningKeys(t *testing.T) {
	k := newRing(t)
	other := newCopy(t, k)
	if _, err := k.SignToken(7, Token{}); !errors.Is(err, ErrNoKey) {
		t.Fatalf("without a key: %v", err)
	}
	must(t, k.NewCandidate(SigningKey, 7))
	must(t, k.Promote(SigningKey, 7))
	fingerprint, _ := k.Fingerprint(SigningKey, 7)
	exported, err := k.ExportKey(SigningKey, 7)
	must(t, err)
	if err := newCopy(t, other).ImportKey(SigningKey, 7, exported, [32]byte{1}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("another fingerprint: %v", err)
	}
	must(t, other.ImportKey(SigningKey, 7, exported, fingerprint))
	must(t, k.NewCandidate(SigningKey, 8))
	must(t, k.Promote(SigningKey, 8))
	must(t, other.Merge(newCopy(t, k)))
	for _, id := range []uint32{7, 8} {
		token := signed(t, other, id)
		if !verifies(t, k, id, token) || verifies(t, k, 15-id, token) {
			t.Errorf("key %d: its token is not verified by it alone", id)
		}
	}
	if jwk, err := k.PublicJWK(7); err != nil || strings.Contains(jwk, `"d"`) || !strings.Contains(jwk, `"alg":"RS256"`) {
		t.Errorf("what is published: %s, %v", jwk, err)
	}
	must(t, other.Drop(SigningKey, 7)) // Tink's primary one
	must(t, other.Drop(SigningKey, 8))
	if other.Has(SigningKey, 8) || !newCopy(t, k).Has(SigningKey, 8) {
		t.Error("a dropped key is there, or a copy lacks one")
	}
	must(t, other.Merge(k))

	signing, err := k.keys(SigningKey).export()
	must(t, err)
	exported, err = proto.Marshal(&sealpb.Keyring{
		Format: keyringFormat, ClusterId: make([]byte, 16), ValueKeys: signing, StorageKeys: signing, OpaqueKey: make([]byte, opaqueKeySize),
	})
	must(t, err)
	if _, err := ImportKeyring(exported); !errors.Is(err, ErrCorrupt) {
		t.Errorf("signing keys in place of those that seal: %v", err)
	}
}

// TestKeyringHasRoom: a node reads its keyring, whatever keys a cluster made. Those that sign are the largest.
func TestKeyringHasRoom(t *testing.T) {
	const most = 2048 // of a cluster, see fsm/DESIGN.md
	key, err := newKeys(SigningKey)
	must(t, err)
	exported, err := key.export()
	must(t, err)
	if size := most * len(exported); size > maxKeyring*9/10 {
		t.Errorf("%d keys take %d bytes, and a node reads %d", most, size, maxKeyring)
	}
}
