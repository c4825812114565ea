package fsm

import (
	"slices"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// keyAdd begins a rotation; one of a kind at a time.
func (x *access) keyAdd(op *fsmpb.KeyAdd) *fsmpb.Result {
	x.detail = keyNames(op.GetKeys())
	for _, k := range op.GetKeys() {
		if x.st.keyIn(k.GetKind(), fsmpb.Key_STATE_PENDING) != nil || x.st.key(k.GetKind(), k.GetKeyId()) != nil {
			return because(conflict(), fsmpb.Reason_REASON_KEY_PENDING)
		}
	}
	if len(x.st.Keys.GetKeys())+len(op.GetKeys()) > maxKeys {
		return because(overQuota(), fsmpb.Reason_REASON_TOO_MANY_KEYS)
	}
	added := make([]*fsmpb.Key, 0, len(op.GetKeys()))
	for _, k := range op.GetKeys() {
		added = append(added, &fsmpb.Key{Kind: k.GetKind(), Id: k.GetKeyId(), State: fsmpb.Key_STATE_PENDING, CreatedAt: x.st.Time})
		x.st.addKey(added[len(added)-1])
	}
	return x.keySet(added...)
}

// validateKeyAdd wants a key of one kind, or of each.
func validateKeyAdd(a *fsmpb.Access, _ string) error {
	keys := a.GetKeyAdd().GetKeys()
	if len(keys) == 0 {
		return refuse("number of keys")
	}
	for i, k := range keys {
		again := slices.ContainsFunc(keys[:i], func(o *fsmpb.NewKey) bool { return o.GetKind() == k.GetKind() })
		if again || validKey(k.GetKind(), k.GetKeyId()) != nil {
			return refuse("key")
		}
	}
	return nil
}
