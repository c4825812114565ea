package seal

import (
	"bytes"
	"cmp"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/insecurecleartextkeyset"
	"github.com/tink-crypto/tink-go/v2/jwt"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"github.com/tink-crypto/tink-go/v2/tink"
	"google.golang.org/protobuf/proto"

	xaespb "github.com/tink-crypto/tink-go/v2/proto/x_aes_gcm_go_proto"

	tinkpb "github.com/tink-crypto/tink-go/v2/proto/tink_go_proto"
)

// saltSize is the part of an XAES-256-GCM nonce from which Tink derives the key for one message.
const saltSize = 12

// keys is a Tink keyset. Value and storage keys are XAES-256-GCM keys (192-bit nonces: random
// ones never run out); the AEAD picks the key by the ciphertext's prefix. Signing keys have
// signers instead, and there may be none of them.
type keys struct {
	handle *keyset.Handle // nil: no keys
	tink.AEAD
	ids     map[uint32]bool
	active  uint32
	signers map[uint32]jwt.Signer
}

func newKeys(kind KeyKind) (keys, error) {
	template := aead.XAES256GCM192BitNonceKeyTemplate()
	if kind == SigningKey {
		template = jwt.RS256_2048_F4_Key_Template()
	}
	h, err := keyset.NewHandle(template)
	if err != nil {
		return keys{}, fmt.Errorf("make keyset: %w", err)
	}
	return fromHandle(h)
}

func fromHandle(h *keyset.Handle) (keys, error) {
	info := h.KeysetInfo()
	k := keys{handle: h, ids: map[uint32]bool{}, active: info.GetPrimaryKeyId()}
	for _, key := range info.GetKeyInfo() {
		k.ids[key.GetKeyId()] = true
	}
	var err error
	if info.GetKeyInfo()[0].GetTypeUrl() == signingType {
		k.signers, err = k.newSigners()
		return k, err
	}
	if k.AEAD, err = aead.New(h); err != nil {
		return keys{}, fmt.Errorf("open keyset: %w", err)
	}
	return k, nil
}

// material is the keys in clear.
func (k keys) material() *tinkpb.Keyset {
	if k.handle == nil {
		return &tinkpb.Keyset{}
	}
	return insecurecleartextkeyset.KeysetMaterial(k.handle)
}

// key of that ID; nil where there is none.
func (k keys) key(id uint32) *tinkpb.Keyset_Key {
	for _, key := range k.material().GetKey() {
		if key.GetKeyId() == id {
			return key
		}
	}
	return nil
}

// export returns the keyset in clear.
func (k keys) export() ([]byte, error) {
	if k.handle == nil {
		return nil, nil
	}
	var out bytes.Buffer
	if err := insecurecleartextkeyset.Write(k.handle, keyset.NewBinaryWriter(&out)); err != nil {
		return nil, fmt.Errorf("write keyset: %w", err)
	}
	return out.Bytes(), nil
}

func importKeys(clear []byte) (keys, error) {
	h, err := insecurecleartextkeyset.Read(keyset.NewBinaryReader(bytes.NewReader(clear)))
	if err != nil {
		return keys{}, fmt.Errorf("%w: keyset", ErrCorrupt)
	}
	return fromHandle(h)
}

// activate returns the keyset with that key as the one that seals.
func (k keys) activate(id uint32) (keys, error) {
	m := keyset.NewManagerFromHandle(k.handle)
	if err := m.SetPrimary(id); err != nil {
		return keys{}, fmt.Errorf("activate key: %w", err)
	}
	return k.from(m)
}

func (keys) from(m *keyset.Manager) (keys, error) {
	h, err := m.Handle()
	if err != nil {
		return keys{}, err
	}
	return fromHandle(h)
}

// merge returns the union; k says which key is active.
func (k keys) merge(other keys) (keys, error) {
	union := map[uint32]*tinkpb.Keyset_Key{}
	ours, theirs := k.material(), other.material()
	for _, set := range []*tinkpb.Keyset{ours, theirs} {
		for _, key := range set.GetKey() {
			if has := union[key.GetKeyId()]; has != nil && !sameKey(has, key) {
				return keys{}, fmt.Errorf("%w: duplicate key ID", ErrCorrupt)
			}
			union[key.GetKeyId()] = key
		}
	}
	merged := &tinkpb.Keyset{PrimaryKeyId: cmp.Or(ours.GetPrimaryKeyId(), theirs.GetPrimaryKeyId())}
	for _, id := range slices.Sorted(maps.Keys(union)) {
		merged.Key = append(merged.Key, union[id])
	}
	return fromMaterial(merged)
}

func fromMaterial(set *tinkpb.Keyset) (keys, error) {
	if len(set.GetKey()) == 0 {
		return keys{}, nil
	}
	data, err := proto.Marshal(set)
	if err != nil {
		return keys{}, fmt.Errorf("write keyset: %w", err)
	}
	defer clear(data)
	return importKeys(data)
}

// newKey is a keyset of one new key of that ID.
func newKey(kind KeyKind, id uint32) (keys, error) {
	k, err := newKeys(kind)
	if err != nil {
		return keys{}, err
	}
	set := k.material()
	set.PrimaryKeyId, set.Key[0].KeyId = id, id
	return fromMaterial(set)
}

// one is the keyset of that key alone.
func (k keys) one(id uint32) (keys, bool) {
	key := k.key(id)
	if key == nil {
		return keys{}, false
	}
	set, err := fromMaterial(&tinkpb.Keyset{PrimaryKeyId: id, Key: []*tinkpb.Keyset_Key{key}})
	return set, err == nil
}

// without is the keyset without a key that does not seal. Of signing keys the log says which one
// signs: there Tink's primary key means nothing, and any will do.
func (k keys) without(id uint32) (keys, error) {
	set := k.material()
	set.Key = slices.DeleteFunc(set.Key, func(key *tinkpb.Keyset_Key) bool { return key.GetKeyId() == id })
	if set.GetPrimaryKeyId() == id && k.AEAD != nil {
		return keys{}, errors.New("the active key cannot be dropped")
	}
	if set.GetPrimaryKeyId() == id && len(set.Key) > 0 {
		set.PrimaryKeyId = set.Key[0].GetKeyId()
	}
	return fromMaterial(set)
}

// single is the one key itself, whatever wrote it.
func (k keys) single() ([]byte, error) {
	set := k.material()
	if len(set.GetKey()) != 1 {
		return nil, fmt.Errorf("%w: expected exactly one key", ErrCorrupt)
	}
	return keyValue(set.GetKey()[0])
}

func keyValue(key *tinkpb.Keyset_Key) ([]byte, error) {
	if key.GetKeyData().GetTypeUrl() == signingType {
		return signingKeyValue(key)
	}
	var k xaespb.XAesGcmKey
	err := proto.Unmarshal(key.GetKeyData().GetValue(), &k)
	if err != nil || len(k.GetKeyValue()) == 0 || k.GetParams().GetSaltSize() != saltSize {
		return nil, fmt.Errorf("%w: key", ErrCorrupt)
	}
	return k.GetKeyValue(), nil
}

func sameKey(a, b *tinkpb.Keyset_Key) bool {
	va, err1 := keyValue(a)
	vb, err2 := keyValue(b)
	return err1 == nil && err2 == nil && subtle.ConstantTimeCompare(va, vb) == 1
}

// What Tink puts in front of a ciphertext: a start byte, and the key's ID.
const (
	tinkPrefix = 1
	prefixSize = 5
)

// sealedBy is the ID of the key that made a ciphertext.
func sealedBy(ciphertext []byte) (uint32, bool) {
	if len(ciphertext) < prefixSize || ciphertext[0] != tinkPrefix {
		return 0, false
	}
	return binary.BigEndian.Uint32(ciphertext[1:]), true
}

// open decrypts; ErrNoKey where the key that sealed is not in the set.
func (k keys) open(ciphertext, ad []byte) ([]byte, error) {
	plaintext, err := k.Decrypt(ciphertext, ad)
	if err == nil {
		return plaintext, nil
	}
	if id, ok := sealedBy(ciphertext); ok && !k.ids[id] {
		return nil, ErrNoKey
	}
	return nil, ErrCorrupt
}
