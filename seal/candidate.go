package seal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/seal/sealpb"
)

// A rotation adds a key in steps, so that every member can decrypt with it before any member encrypts, and so that two nodes that
// generate a key for the same ID agree on one. One node calls NewCandidate, and Promote once the log has accepted its key. The others
// fetch it with ExportKey and ImportKey. Then all call Activate. Each step is done to a Clone, which is made durable before it is
// adopted.

// NewCandidate makes a key that nothing opens or seals before Promote.
func (k *Keyring) NewCandidate(kind KeyKind, id uint32) error {
	return k.change(kind, func(set keys, candidates map[name]keys) (_ keys, err error) {
		if id == 0 || set.ids[id] {
			return set, fmt.Errorf("%s key ID %08x is already in use", kind, id)
		}
		candidates[name{kind, id}], err = newKey(kind, id)
		return set, err
	})
}

// CandidateFingerprint is that of a candidate, as Fingerprint.
func (k *Keyring) CandidateFingerprint(kind KeyKind, id uint32) ([32]byte, bool) {
	candidate, ok := k.sets.Load().candidates[name{kind, id}]
	if !ok {
		return [32]byte{}, false
	}
	return k.fingerprint(kind, id, candidate)
}

// Promote makes a candidate a key that opens.
func (k *Keyring) Promote(kind KeyKind, id uint32) error {
	return k.change(kind, func(set keys, candidates map[name]keys) (keys, error) {
		candidate, ok := candidates[name{kind, id}]
		if !ok {
			return set, fmt.Errorf("there is no %s key %08x to activate", kind, id)
		}
		delete(candidates, name{kind, id})
		return set.merge(candidate)
	})
}

// Drop forgets a key, or a candidate, that nothing was sealed with.
func (k *Keyring) Drop(kind KeyKind, id uint32) error {
	return k.change(kind, func(set keys, candidates map[name]keys) (keys, error) {
		delete(candidates, name{kind, id})
		return set.without(id)
	})
}

// ExportKey returns one key in clear, for another member over mTLS.
func (k *Keyring) ExportKey(kind KeyKind, id uint32) ([]byte, error) {
	one, ok := k.keys(kind).one(id)
	if !ok {
		return nil, fmt.Errorf("there is no %s key %08x", kind, id)
	}
	return one.export()
}

// ImportKey adds what ExportKey gave: a key that opens, of that ID and with that
// fingerprint. ErrCorrupt otherwise.
func (k *Keyring) ImportKey(kind KeyKind, id uint32, exported []byte, fingerprint [32]byte) error {
	if len(exported) > maxKeyring {
		return fmt.Errorf("%w: key too large", ErrCorrupt)
	}
	key, err := importKeys(exported)
	if err != nil {
		return err
	}
	if got, ok := k.fingerprint(kind, id, key); !ok || key.active != id || got != fingerprint {
		return fmt.Errorf("%w: not the requested key", ErrCorrupt)
	}
	return k.add(kind, key)
}

// Activate makes a key the one that seals.
func (k *Keyring) Activate(kind KeyKind, id uint32) error {
	return k.change(kind, func(set keys, _ map[name]keys) (keys, error) { return set.activate(id) })
}

// Active is the key that seals; 0 if there is none of that kind.
func (k *Keyring) Active(kind KeyKind) uint32 { return k.keys(kind).active }

// Has reports whether the keyring opens what that key sealed.
func (k *Keyring) Has(kind KeyKind, id uint32) bool { return k.keys(kind).ids[id] }

// Fingerprint tells keys of one ID apart without telling anything of the key: a
// keyed hash.
func (k *Keyring) Fingerprint(kind KeyKind, id uint32) ([32]byte, bool) {
	one, ok := k.keys(kind).one(id)
	if !ok {
		return [32]byte{}, false
	}
	return k.fingerprint(kind, id, one)
}

func (k *Keyring) fingerprint(kind KeyKind, id uint32, key keys) ([32]byte, bool) {
	material, err := key.single()
	if err != nil {
		return [32]byte{}, false
	}
	return k.Opaque("key fingerprint", string(kind), fmt.Sprintf("%08x", id), string(material)), true
}

func exportCandidates(candidates map[name]keys) ([]*sealpb.Candidate, error) {
	var out []*sealpb.Candidate
	for n, key := range candidates {
		data, err := key.export()
		if err != nil {
			return nil, err
		}
		out = append(out, &sealpb.Candidate{Kind: string(n.kind), Keyset: data})
	}
	slices.SortFunc(out, func(a, b *sealpb.Candidate) int { return strings.Compare(a.GetKind(), b.GetKind()) })
	return out, nil
}

func importCandidates(list []*sealpb.Candidate) (map[name]keys, error) {
	out := map[name]keys{}
	for _, c := range list {
		key, err := importKeys(c.GetKeyset())
		if err != nil {
			return nil, err
		}
		out[name{KeyKind(c.GetKind()), key.active}] = key
	}
	return out, nil
}
