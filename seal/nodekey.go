package seal

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/aead/xaesgcm"
	"github.com/tink-crypto/tink-go/v2/insecuresecretdataaccess"
	"github.com/tink-crypto/tink-go/v2/key"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"github.com/tink-crypto/tink-go/v2/secretdata"
	"github.com/tink-crypto/tink-go/v2/tink"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
)

const nodeKeySize = 32

// NodeKey seals the small files that unlock the rest of a node's disk: its keyring and its audit key. Each node has its own random
// key. It is stored once for each wrapper, and any one wrapper can unwrap it. A NodeKey is immutable: methods return a new one.
type NodeKey struct {
	key     []byte
	aead    tink.AEAD    // XAES-256-GCM
	wrapped []WrappedKey // this very key
	older   *NodeKey     // that this one replaces; it opens what is still sealed with it
}

// WrappedKey is a node's key as one wrapper wrapped it.
type WrappedKey struct {
	Wrapper string // its name, for operators and to find it again
	Wrapped []byte
}

// NewNodeKey makes one.
func NewNodeKey() (*NodeKey, error) {
	key := make([]byte, nodeKeySize)
	rand.Read(key)
	return nodeKeyOf(key)
}

func nodeKeyOf(key []byte) (*NodeKey, error) {
	if len(key) != nodeKeySize {
		return nil, ErrWrongWrapper
	}
	a, err := newAEAD(key)
	if err != nil {
		return nil, err
	}
	return &NodeKey{key: key, aead: a}, nil
}

// Replacement is a new key, which also opens what k has sealed until Forget.
func (k *NodeKey) Replacement() (*NodeKey, error) {
	next, err := NewNodeKey()
	if err != nil {
		return nil, err
	}
	next.older = k.Forget()
	return next, nil
}

// Replaces reports whether files may still be sealed with the key before this one.
func (k *NodeKey) Replaces() bool { return k.older != nil }

// Forget returns the key without its predecessor, so that it opens only what it has sealed itself.
func (k *NodeKey) Forget() *NodeKey { return &NodeKey{key: k.key, aead: k.aead, wrapped: k.wrapped} }

// Wrapped is the key as its wrappers wrapped it.
func (k *NodeKey) Wrapped() []WrappedKey { return slices.Clone(k.wrapped) }

// WithWrapped returns the key with its wrapped copies replaced by keys. Each of them must come from this key's Wrap.
func (k *NodeKey) WithWrapped(keys []WrappedKey) *NodeKey {
	return &NodeKey{key: k.key, aead: k.aead, wrapped: slices.Clone(keys), older: k.older}
}

// Wrap has a wrapper of that name wrap the key.
func (k *NodeKey) Wrap(ctx context.Context, name string, w Wrapper) (WrappedKey, error) {
	wrapped, err := w.Wrap(ctx, k.key)
	return WrappedKey{name, wrapped}, err
}

// IsIn checks that w unwraps wrapped to this very key. It returns ErrWrongWrapper if the result is another key.
func (k *NodeKey) IsIn(ctx context.Context, w Wrapper, wrapped WrappedKey) error {
	key, err := w.Unwrap(ctx, wrapped.Wrapped)
	if err == nil && subtle.ConstantTimeCompare(k.key, key) != 1 {
		return ErrWrongWrapper
	}
	return err
}

// Seal seals a small secret under the key, bound to its use by ad.
func (k *NodeKey) Seal(secret, ad []byte) ([]byte, error) { return k.aead.Encrypt(secret, ad) }

// Open opens what Seal sealed with the same ad; ErrWrongNodeKey otherwise.
func (k *NodeKey) Open(sealed, ad []byte) ([]byte, error) {
	secret, err := k.aead.Decrypt(sealed, ad)
	switch {
	case err == nil:
		return secret, nil
	case k.older != nil:
		return k.older.Open(sealed, ad)
	}
	return nil, ErrWrongNodeKey
}

// SaveSealed writes a small secret under the node's key, 0600, bound to its use by ad. A crash
// leaves the old file or the new one; it is durable on return.
func (k *NodeKey) SaveSealed(file string, ad, secret []byte) error {
	sealed, err := k.Seal(secret, ad)
	if err != nil {
		return err
	}
	return durable.WriteFile(file, sealed)
}

// LoadSealed reads what SaveSealed wrote with the same ad. It fails with fs.ErrNotExist where
// there is none, and ErrWrongNodeKey.
func (k *NodeKey) LoadSealed(file string, ad []byte) ([]byte, error) {
	sealed, err := readAtMost(file, maxKeyring) // no sealed file is larger
	if err != nil {
		return nil, err
	}
	return k.Open(sealed, ad)
}

func readAtMost(file string, most int64) ([]byte, error) {
	data, err := bounded.ReadFile(file, most)
	if errors.Is(err, bounded.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return data, err
}

// newAEAD is XAES-256-GCM with a key of 32 bytes.
func newAEAD(key []byte) (tink.AEAD, error) {
	params, err := xaesgcm.NewParameters(xaesgcm.VariantNoPrefix, saltSize)
	if err != nil {
		return nil, err
	}
	k, err := xaesgcm.NewKey(secretdata.NewBytesFromData(key, insecuresecretdataaccess.Token{}), 0, params)
	if err != nil {
		return nil, err
	}
	h, err := handleOf(k)
	if err != nil {
		return nil, err
	}
	return aead.New(h)
}

// handleOf is a Tink keyset of that key alone.
func handleOf(k key.Key) (*keyset.Handle, error) {
	m := keyset.NewManager()
	id, err := m.AddKey(k)
	if err == nil {
		err = m.SetPrimary(id)
	}
	if err != nil {
		return nil, err
	}
	return m.Handle()
}
