package fsm

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

const (
	maxKeys       = 2048 // that a cluster ever had
	maxKeyReports = 16
)

// KeyKind is a kind of package seal as it stands in the log.
func KeyKind(kind seal.KeyKind) fsmpb.Key_Kind {
	switch kind {
	case seal.ValueKey:
		return fsmpb.Key_KIND_VALUE
	case seal.StorageKey:
		return fsmpb.Key_KIND_STORAGE
	case seal.SigningKey:
		return fsmpb.Key_KIND_SIGNING
	}
	return fsmpb.Key_KIND_UNSPECIFIED
}

// SealKind is the inverse; empty for what is no kind.
func SealKind(kind fsmpb.Key_Kind) seal.KeyKind {
	switch kind {
	case fsmpb.Key_KIND_VALUE:
		return seal.ValueKey
	case fsmpb.Key_KIND_STORAGE:
		return seal.StorageKey
	case fsmpb.Key_KIND_SIGNING:
		return seal.SigningKey
	}
	return ""
}

// KeyReports is what a node says of the keys that seal in its keyring.
func KeyReports(keys *seal.Keyring) []*fsmpb.KeyReport {
	var out []*fsmpb.KeyReport
	for _, kind := range []seal.KeyKind{seal.ValueKey, seal.StorageKey, seal.SigningKey} {
		id := keys.Active(kind)
		if fingerprint, ok := keys.Fingerprint(kind, id); ok {
			out = append(out, &fsmpb.KeyReport{Kind: KeyKind(kind), KeyId: id, Fingerprint: fingerprint[:]})
		}
	}
	return out
}

func keyName(kind fsmpb.Key_Kind, id uint32) string {
	return fmt.Sprintf("%s %08x", SealKind(kind), id)
}

// keyNames is the detail of a row about several keys.
func keyNames[K interface {
	GetKind() fsmpb.Key_Kind
	GetKeyId() uint32
}](keys []K) string {
	names := make([]string, 0, len(keys))
	for _, k := range keys {
		names = append(names, keyName(k.GetKind(), k.GetKeyId()))
	}
	return strings.Join(names, ", ")
}

// key is nil where there is none.
func (st *State) key(kind fsmpb.Key_Kind, id uint32) *fsmpb.Key {
	for _, k := range st.Keys.GetKeys() {
		if k.GetKind() == kind && k.GetId() == id {
			return k
		}
	}
	return nil
}

func (st *State) keyIn(kind fsmpb.Key_Kind, state fsmpb.Key_State) *fsmpb.Key {
	for _, k := range st.Keys.GetKeys() {
		if k.GetKind() == kind && k.GetState() == state {
			return k
		}
	}
	return nil
}

func (st *State) addKey(k *fsmpb.Key) {
	st.setKeys(append(slices.Clone(st.Keys.GetKeys()), k))
}

func (st *State) setKeys(keys []*fsmpb.Key) {
	st.Keys = &fsmpb.Keys{Keys: keys, RecoveryKey: st.Keys.GetRecoveryKey()}
}

// changeKey puts a changed copy in the key's place: readers hold the old one.
func (st *State) changeKey(k *fsmpb.Key, change func(*fsmpb.Key)) {
	keys := slices.Clone(st.Keys.GetKeys())
	i := slices.Index(keys, k)
	keys[i] = proto.Clone(k).(*fsmpb.Key)
	change(keys[i])
	st.setKeys(keys)
}

// MembersNotIn returns the members that are missing in a list, such as the holders of a key.
func (st *State) MembersNotIn(list []string) (others []string) {
	for _, m := range st.Members.GetMembers() {
		if !m.GetRemoved() && !slices.Contains(list, m.GetId()) {
			others = append(others, m.GetId())
		}
	}
	return others
}

func withID(ids []string, id string) []string {
	i, found := slices.BinarySearch(ids, id)
	if found {
		return ids
	}
	return slices.Insert(slices.Clone(ids), i, id)
}

func withoutID(ids []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(o string) bool { return o == id })
}

// countVersions adds n to the versions under a value key, and retires a replaced key that has none left. A write that was
// delayed can bring a retired key back.
func (st *State) countVersions(id uint32, n int64) {
	if id == 0 {
		return
	}
	uses := slices.Clone(st.Uses)
	i, found := slices.BinarySearchFunc(uses, id, func(u *fsmpb.KeyUses, id uint32) int { return cmp.Compare(u.GetKeyId(), id) })
	if !found {
		uses = slices.Insert(uses, i, &fsmpb.KeyUses{KeyId: id})
	}
	was := uses[i].GetVersions()
	left := add(was, n)
	uses[i] = &fsmpb.KeyUses{KeyId: id, Versions: left}
	if left == 0 {
		uses = slices.Delete(uses, i, i+1)
	}
	st.Uses = uses
	if (was == 0) == (left == 0) {
		return
	}
	if k := st.key(fsmpb.Key_KIND_VALUE, id); k != nil {
		st.settle(k, left == 0)
	}
}

// VersionsUnder counts the versions under a value key.
func VersionsUnder(id uint32, uses []*fsmpb.KeyUses) uint64 {
	for _, u := range uses {
		if u.GetKeyId() == id {
			return u.GetVersions()
		}
	}
	return 0
}

// settle retires a replaced key once nothing is sealed with it, and takes the retirement back if the key is in use again.
func (st *State) settle(k *fsmpb.Key, unused bool) {
	switch {
	case unused && k.GetState() == fsmpb.Key_STATE_REPLACED:
		st.changeKey(k, func(k *fsmpb.Key) { k.State, k.RetiredAt = fsmpb.Key_STATE_RETIRED, st.Time })
	case !unused && k.GetState() == fsmpb.Key_STATE_RETIRED:
		st.changeKey(k, func(k *fsmpb.Key) { k.State, k.RetiredAt = fsmpb.Key_STATE_REPLACED, 0 })
	}
}

// forgetHolder takes a removed node off the lists of all keys. The node may know a pending key, so that key is abandoned and the
// rotation starts over with a new one. Whatever the node's login keys signed is revoked.
func (x *access) forgetHolder(node string) {
	x.st.dropLoginKeys(func(k *fsmpb.LoginKey) bool { return k.GetNode() == node })
	if len(x.st.Keys.GetKeys()) == 0 {
		return
	}
	keys := slices.Clone(x.st.Keys.GetKeys())
	for i, k := range keys {
		keys[i] = proto.Clone(k).(*fsmpb.Key)
		keys[i].Holders, keys[i].UnusedBy = withoutID(k.GetHolders(), node), withoutID(k.GetUnusedBy(), node)
		if k.GetState() == fsmpb.Key_STATE_PENDING {
			keys[i].State = fsmpb.Key_STATE_ABANDONED
			if len(keys) >= maxKeys {
				continue
			}
			keys = append(keys, &fsmpb.Key{
				Kind: k.GetKind(), Id: x.freshKeyID(k.GetKind()), State: fsmpb.Key_STATE_PENDING, CreatedAt: x.st.Time,
			})
		}
	}
	x.st.setKeys(keys)
	for _, k := range keys {
		if k.GetKind() == fsmpb.Key_KIND_STORAGE && k.GetState() == fsmpb.Key_STATE_REPLACED {
			x.st.settle(k, len(x.st.MembersNotIn(k.GetUnusedBy())) == 0)
		}
	}
}

// freshKeyID comes from the access's salt, which is random and the same on all
// nodes.
func (x *access) freshKeyID(kind fsmpb.Key_Kind) uint32 {
	id := binary.BigEndian.Uint32(x.a.GetSalt()) ^ uint32(kind)
	for id == 0 || x.st.key(kind, id) != nil {
		id++
	}
	return id
}

func (x *access) keysGet() *fsmpb.Result { return x.keySet(x.st.Keys.GetKeys()...) }

func (x *access) keySet(keys ...*fsmpb.Key) *fsmpb.Result {
	return fsmpb.Granted(&fsmpb.Result_KeySet{KeySet: &fsmpb.KeySet{Keys: keys, Uses: x.st.Uses}})
}

func validKey(kind fsmpb.Key_Kind, id uint32) error {
	return require(SealKind(kind) != "" && id != 0, "key")
}

func validReports(reports []*fsmpb.KeyReport) error {
	if len(reports) == 0 || len(reports) > maxKeyReports {
		return refuse("number of keys")
	}
	for _, r := range reports {
		if validKey(r.GetKind(), r.GetKeyId()) != nil || len(r.GetFingerprint()) != digestSize {
			return refuse("key")
		}
	}
	return nil
}
