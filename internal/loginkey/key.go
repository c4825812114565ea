// Package loginkey signs and verifies the SVIDs that nodes issue themselves: certificates after a login, and tokens for brokers
// and for the Vault-compatible API.
//
// Each SVID names its signers: the login key that signed it, then the other keys and the OIDC issuer that it depends on. It is
// valid only while the replicated state has all of them.
package loginkey

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/fsm"
)

// Why an SVID does not verify.
var (
	ErrOtherSigner = errors.New("the SVID does not name a login key")
	ErrInvalid     = errors.New("the SVID is forged, expired or revoked")
	ErrTooNew      = errors.New("the SVID names a signer that is newer than this node's state")
)

// Key is a node's login key. It exists only in memory, and is safe for concurrent use.
type Key struct {
	private *ecdsa.PrivateKey
	Public  []byte // PKIX
}

// New generates a key.
func New() (Key, error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Key{}, err
	}
	public, err := x509.MarshalPKIXPublicKey(private.Public())
	return Key{private, public}, err
}

// SVID is what a certificate or a token says.
type SVID struct {
	ID      string
	Expires time.Time // whole seconds
	Signers []uint64
	// IssuedAt belongs to the credential that was exchanged for this SVID, so revoking that one revokes both.
	IssuedAt time.Time
}

// Acceptable reports whether a caller's or an issuer's public key is strong enough, and quick enough to verify with.
func Acceptable(key crypto.PublicKey) bool {
	switch key := key.(type) {
	case *ecdsa.PublicKey:
		return key.Curve == elliptic.P256() || key.Curve == elliptic.P384()
	case *rsa.PublicKey:
		return key.N.BitLen() >= 2048 && key.N.BitLen() <= 4096
	}
	return false
}

// A certificate names its signers as its issuer, and a token as its kid: "hexrd-login:NUMBER.NUMBER".
const namePrefix = "hexrd-login:"

// maxSigners is the most that the log grants. A Vault token that was created from another one adds its own key to its parent's.
const maxSigners = 5

func nameOf(signers []uint64) string {
	var numbers []string
	for _, n := range signers {
		numbers = append(numbers, strconv.FormatUint(n, 10))
	}
	return namePrefix + strings.Join(numbers, ".")
}

// resolve returns the signers in a name and the public key of the first, if the state has them all.
func resolve(st *fsm.State, name string) (signers []uint64, key crypto.PublicKey, err error) {
	numbers, ok := strings.CutPrefix(name, namePrefix)
	if !ok {
		return nil, nil, ErrOtherSigner
	}
	for _, number := range strings.SplitN(numbers, ".", maxSigners) {
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return nil, nil, ErrInvalid
		}
		signers = append(signers, n)
	}
	if newest := slices.Max(signers); newest > st.Signers.GetLast() && newest >= uint64(st.Time) { // signers are numbered by time
		return nil, nil, ErrTooNew
	}
	key, err = x509.ParsePKIXPublicKey(st.Signers.Key(signers[0]).GetPublicKey())
	if err != nil || !st.Signers.Has(signers) {
		return nil, nil, ErrInvalid
	}
	return signers, key, nil
}
