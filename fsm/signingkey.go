package fsm

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// publishedAlone is how long a signing key is published before it signs, and after it signed last.
// Clouds keep the keys that they fetched for up to a day.
const publishedAlone = int64(24 * time.Hour)

// signingKey signs tokens now: of the keys that were activated, the last one whose time has come.
func (st *State) signingKey() *fsmpb.Key {
	var signs *fsmpb.Key
	for _, k := range st.Keys.GetKeys() {
		if k.GetKind() == fsmpb.Key_KIND_SIGNING && k.GetActivatedAt() != 0 && k.GetActivatedAt() <= st.Time {
			signs = k
		}
	}
	return signs
}

// ActivatedByOperator reports whether only an operator may activate the next key of a kind. That holds for every signing key but the
// first: it must be published to the clouds beforehand, and nodes can't check that.
func (st *State) ActivatedByOperator(kind fsmpb.Key_Kind) bool {
	return kind == fsmpb.Key_KIND_SIGNING && st.keyIn(kind, fsmpb.Key_STATE_ACTIVE) != nil
}

// Published reports whether clouds are to know a signing key.
func (st *State) Published(k *fsmpb.Key) bool {
	if k.GetKind() != fsmpb.Key_KIND_SIGNING {
		return false
	}
	switch k.GetState() {
	case fsmpb.Key_STATE_PENDING:
		return len(st.MembersNotIn(k.GetHolders())) == 0
	case fsmpb.Key_STATE_RETIRED:
		return k.GetRetiredAt() > st.Time
	}
	return k.GetState() == fsmpb.Key_STATE_ACTIVE
}

// scheduleSigningKey sets when a new key starts to sign, and how long the old keys stay published. Both take effect by time, without a
// further entry. now is for a leaked key: the new key signs at once, and all old keys are withdrawn.
func (x *access) scheduleSigningKey(next *fsmpb.Key, now bool) {
	signs, published := x.st.Time+publishedAlone, x.st.Time+2*publishedAlone
	if now || x.st.keyIn(next.GetKind(), fsmpb.Key_STATE_ACTIVE) == nil {
		signs, published = x.st.Time, x.st.Time
	}
	keys := slices.Clone(x.st.Keys.GetKeys())
	for i, k := range keys {
		if k.GetKind() != next.GetKind() {
			continue
		}
		keys[i] = proto.Clone(k).(*fsmpb.Key)
		switch {
		case k == next:
			keys[i].State, keys[i].ActivatedAt = fsmpb.Key_STATE_ACTIVE, signs
		case k.GetState() == fsmpb.Key_STATE_ACTIVE:
			keys[i].State, keys[i].RetiredAt = fsmpb.Key_STATE_RETIRED, published
		case now && k.GetRetiredAt() > x.st.Time:
			keys[i].RetiredAt = x.st.Time
		}
	}
	x.st.setKeys(keys)
}
