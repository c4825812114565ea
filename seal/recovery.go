package seal

import (
	"bytes"
	"context"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/cloudflare/circl/group"
	"github.com/tink-crypto/tink-go/v2/hybrid"
	"github.com/tink-crypto/tink-go/v2/hybrid/hpke"
	"github.com/tink-crypto/tink-go/v2/insecuresecretdataaccess"
	"github.com/tink-crypto/tink-go/v2/secretdata"
	"github.com/tink-crypto/tink-go/v2/tink"
)

// RecoveryKeySize is the length of a RecoveryKey.
const RecoveryKeySize = 32

// RecoveryKey is the public half of a recovery key (HPKE with X25519). It wraps; only enough of
// the shares unwrap, see JoinShares.
type RecoveryKey [RecoveryKeySize]byte

var errNeedsShares = errors.New("a recovery key cannot unseal without its shares: use `hexrd recovery open`")

// NewRecoveryKey makes a recovery key, and splits it: any threshold of the shares are the key.
// Nothing else is left of its private half.
func NewRecoveryKey(shares, threshold int) (RecoveryKey, []Share, error) {
	if threshold < 2 || shares < threshold || shares > maxShares {
		return RecoveryKey{}, nil, fmt.Errorf("invalid split of %d shares with threshold %d: use 2 to %d shares, and a threshold from 2 to the number of shares", shares, threshold, maxShares)
	}
	secret := shareField.RandomNonZeroScalar(rand.Reader)
	public, _, err := recoveryKeyOf(secret)
	if err != nil {
		return RecoveryKey{}, nil, err
	}
	parts, err := split(secret, shares, threshold, public)
	return public, parts, err
}

// ParseRecoveryKey is the inverse of String.
func ParseRecoveryKey(s string) (RecoveryKey, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(b) != RecoveryKeySize {
		return RecoveryKey{}, errors.New("not a recovery key: create one with `hexrd recovery create`")
	}
	return RecoveryKey(b), nil
}

func (k RecoveryKey) String() string { return base64.RawURLEncoding.EncodeToString(k[:]) }

// Wrap needs the public half alone.
func (k RecoveryKey) Wrap(_ context.Context, key []byte) ([]byte, error) {
	params, err := hpkeParameters()
	if err != nil {
		return nil, err
	}
	public, err := hpke.NewPublicKey(k[:], 0, params)
	if err != nil {
		return nil, err
	}
	h, err := handleOf(public)
	if err != nil {
		return nil, err
	}
	enc, err := hybrid.NewHybridEncrypt(h)
	if err != nil {
		return nil, err
	}
	return enc.Encrypt(key, nil)
}

// Unwrap always fails.
func (RecoveryKey) Unwrap(context.Context, []byte) ([]byte, error) { return nil, errNeedsShares }

// openedRecoveryKey is a recovery key with its private half.
type openedRecoveryKey struct {
	RecoveryKey
	private tink.HybridDecrypt
}

func (k openedRecoveryKey) Unwrap(_ context.Context, wrapped []byte) ([]byte, error) {
	key, err := k.private.Decrypt(wrapped, nil)
	if err != nil {
		return nil, ErrWrongWrapper
	}
	return key, nil
}

// JoinShares puts shares together again: a wrapper that unwraps, and whose it is.
func JoinShares(shares []Share) (RecoveryKey, Wrapper, error) {
	secret, want, err := join(shares)
	if err != nil {
		return RecoveryKey{}, nil, err
	}
	public, private, err := recoveryKeyOf(secret)
	if err != nil {
		return RecoveryKey{}, nil, err
	}
	if !bytes.Equal(public[:keyIDSize], want[:]) {
		return RecoveryKey{}, nil, errors.New("the shares do not belong to the same recovery key")
	}
	return public, openedRecoveryKey{public, private}, nil
}

// recoveryKeyOf derives the X25519 key of the secret that is shared.
func recoveryKeyOf(secret group.Scalar) (public RecoveryKey, private tink.HybridDecrypt, err error) {
	seed, err := secret.MarshalBinary()
	if err != nil {
		return public, nil, err
	}
	defer clear(seed)
	x25519, err := hkdf.Key(sha256.New, seed, nil, "hexrd recovery key 1", RecoveryKeySize)
	if err != nil {
		return public, nil, err
	}
	params, err := hpkeParameters()
	if err != nil {
		return public, nil, err
	}
	key, err := hpke.NewPrivateKey(secretdata.NewBytesFromData(x25519, insecuresecretdataaccess.Token{}), 0, params)
	if err != nil {
		return public, nil, err
	}
	half, err := key.PublicKey()
	if err != nil {
		return public, nil, err
	}
	copy(public[:], half.(*hpke.PublicKey).PublicKeyBytes())
	h, err := handleOf(key)
	if err != nil {
		return public, nil, err
	}
	private, err = hybrid.NewHybridDecrypt(h)
	return public, private, err
}

func hpkeParameters() (*hpke.Parameters, error) {
	return hpke.NewParameters(hpke.ParametersOpts{
		KEMID: hpke.DHKEM_X25519_HKDF_SHA256, KDFID: hpke.HKDFSHA256, AEADID: hpke.AES256GCM, Variant: hpke.VariantNoPrefix,
	})
}
