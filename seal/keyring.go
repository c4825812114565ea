package seal

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/seal/sealpb"
)

const (
	keyringFormat = 1
	maxKeyring    = 4 << 20 // more than the 2,048 keys that a cluster keeps can take
	opaqueKeySize = 32
)

// KeyKind is what a key of the keyring is for.
type KeyKind string

// The kinds of keys that rotate. The opaque-index key never does.
const (
	ValueKey   KeyKind = "value"
	StorageKey KeyKind = "storage"
	SigningKey KeyKind = "signing" // it seals nothing; it signs tokens for clouds
)

// Keyring is all keys of a cluster. It is safe for concurrent use, but only one goroutine at a time may change it.
type Keyring struct {
	cluster [16]byte
	opaque  []byte
	macs    sync.Pool // of *opaqueMAC
	sets    atomic.Pointer[keySets]
}

// keySets are the keys that rotate. They never change: a change makes new ones, so that readers need no lock.
type keySets struct {
	byKind     map[KeyKind]keys // there are no signing keys before a cluster has an issuer
	candidates map[name]keys    // what this node made, and the log has not taken yet
}

// name is which key.
type name struct {
	kind KeyKind
	id   uint32
}

// NewKeyring makes the keys of a new cluster.
func NewKeyring(clusterID [16]byte) (*Keyring, error) {
	values, err := newKeys(ValueKey)
	if err != nil {
		return nil, err
	}
	storage, err := newKeys(StorageKey)
	if err != nil {
		return nil, err
	}
	opaque := make([]byte, opaqueKeySize)
	rand.Read(opaque)
	return assemble(clusterID, opaque, &keySets{byKind: map[KeyKind]keys{ValueKey: values, StorageKey: storage, SigningKey: {}}}), nil
}

func assemble(clusterID [16]byte, opaque []byte, sets *keySets) *Keyring {
	k := &Keyring{cluster: clusterID, opaque: opaque}
	k.sets.Store(sets)
	k.macs.New = func() any { return newOpaqueMAC(opaque) }
	return k
}

// ClusterID is the cluster that the keys are of.
func (k *Keyring) ClusterID() [16]byte { return k.cluster }

func (k *Keyring) keys(kind KeyKind) keys { return k.sets.Load().byKind[kind] }

// change replaces the keys of one kind with what edit returns. edit may also change the candidates.
func (k *Keyring) change(kind KeyKind, edit func(set keys, candidates map[name]keys) (keys, error)) (err error) {
	before := k.sets.Load()
	set, ok := before.byKind[kind]
	if !ok {
		return fmt.Errorf("no keys of kind %q", kind)
	}
	after := &keySets{maps.Clone(before.byKind), map[name]keys{}}
	maps.Copy(after.candidates, before.candidates)
	if after.byKind[kind], err = edit(set, after.candidates); err == nil {
		k.sets.Store(after)
	}
	return err
}

func (k *Keyring) add(kind KeyKind, more keys) error {
	return k.change(kind, func(set keys, _ map[name]keys) (keys, error) { return set.merge(more) })
}

// Merge adds the keys of another copy of the same cluster's keyring. Which keys
// seal stays as it is: that is decided in the log. ErrWrongCluster for any other
// keyring, ErrCorrupt where one ID has two keys.
func (k *Keyring) Merge(other *Keyring) error {
	if k.cluster != other.cluster || subtle.ConstantTimeCompare(k.opaque, other.opaque) != 1 {
		return ErrWrongCluster
	}
	merged := k.Clone()
	for kind, more := range other.sets.Load().byKind {
		if err := merged.add(kind, more); err != nil {
			return err
		}
	}
	k.Adopt(merged)
	return nil
}

// Clone returns a copy that can be changed, made durable, and then adopted.
func (k *Keyring) Clone() *Keyring { return assemble(k.cluster, k.opaque, k.sets.Load()) }

// Adopt replaces the keyring's keys with a clone's. From then on the keyring seals with the clone's active keys.
func (k *Keyring) Adopt(clone *Keyring) { k.sets.Store(clone.sets.Load()) }

// Export returns the keyring in clear, for another member over mTLS, without
// candidates. The caller must treat it as the secret that opens all others.
func (k *Keyring) Export() ([]byte, error) { return k.marshal(false) }

func (k *Keyring) marshal(own bool) ([]byte, error) {
	sets := k.sets.Load()
	values, err1 := sets.byKind[ValueKey].export()
	storage, err2 := sets.byKind[StorageKey].export()
	signing, err3 := sets.byKind[SigningKey].export()
	err := errors.Join(err1, err2, err3)
	if err != nil {
		return nil, err
	}
	pb := &sealpb.Keyring{
		Format: keyringFormat, ClusterId: k.cluster[:], ValueKeys: values, StorageKeys: storage, SigningKeys: signing, OpaqueKey: k.opaque,
	}
	if own {
		if pb.Candidates, err = exportCandidates(sets.candidates); err != nil {
			return nil, err
		}
	}
	return proto.Marshal(pb)
}

// ImportKeyring reads what Export wrote. ErrCorrupt or ErrFormat otherwise.
func ImportKeyring(exported []byte) (*Keyring, error) {
	if len(exported) > maxKeyring {
		return nil, fmt.Errorf("%w: keyring too large", ErrCorrupt)
	}
	var pb sealpb.Keyring
	if err := proto.Unmarshal(exported, &pb); err != nil {
		return nil, fmt.Errorf("%w: keyring", ErrCorrupt)
	}
	if pb.GetFormat() != keyringFormat {
		return nil, fmt.Errorf("keyring: %w", ErrFormat)
	}
	if len(pb.GetClusterId()) != 16 || len(pb.GetOpaqueKey()) != opaqueKeySize {
		return nil, fmt.Errorf("%w: keyring", ErrCorrupt)
	}
	values, err := importKeys(pb.GetValueKeys())
	if err != nil {
		return nil, err
	}
	storage, err := importKeys(pb.GetStorageKeys())
	if err != nil {
		return nil, err
	}
	var signing keys
	if len(pb.GetSigningKeys()) > 0 {
		if signing, err = importKeys(pb.GetSigningKeys()); err != nil {
			return nil, err
		}
	}
	if values.AEAD == nil || storage.AEAD == nil || signing.AEAD != nil {
		return nil, fmt.Errorf("%w: keys of another kind", ErrCorrupt)
	}
	candidates, err := importCandidates(pb.GetCandidates())
	if err != nil {
		return nil, err
	}
	sets := &keySets{map[KeyKind]keys{ValueKey: values, StorageKey: storage, SigningKey: signing}, candidates}
	return assemble([16]byte(pb.GetClusterId()), pb.GetOpaqueKey(), sets), nil
}
