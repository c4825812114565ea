package fsm

import (
	"bytes"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

const (
	maxRewraps    = 512
	maxWrapped    = 256
	recordKeySize = 32
)

// keyRewrap puts versions' data keys under the active value key. Each item is a
// compare-and-set on the digest of the sealed value: what was written, rewrapped
// or destroyed meanwhile is left alone. The row has the number that was done.
func (x *access) keyRewrap(op *fsmpb.KeyRewrap) *fsmpb.Result {
	x.detail = keyName(fsmpb.Key_KIND_VALUE, op.GetKeyId())
	if k := x.st.key(fsmpb.Key_KIND_VALUE, op.GetKeyId()); k.GetState() != fsmpb.Key_STATE_ACTIVE {
		return conflict()
	}
	for _, item := range op.GetItems() {
		if x.rewrap(op.GetKeyId(), item) {
			x.version++
		}
	}
	return granted()
}

func (x *access) rewrap(key uint32, item *fsmpb.Rewrap) bool {
	r := x.recordOf(item.GetRecord())
	if r == nil {
		return false
	}
	v := r.version(item.GetVersion())
	if v == nil || v.GetDestroyed() {
		return false
	}
	value := x.value(r, v.GetVersion())
	if !bytes.Equal(value.GetDigest(), item.GetDigest()) {
		return false
	}
	sealed, err := seal.WithWrappedKey(value.GetSealed(), key, item.GetWrapped())
	if err != nil {
		return false
	}
	x.st.countVersions(v.GetValueKey(), -1)
	x.st.countVersions(key, 1)
	v.ValueKey = key
	x.setValue(r, v.GetVersion(), sealed, value.GetRequestId())
	x.save(r)
	return true
}

func validateRewrap(a *fsmpb.Access, _ string) error {
	op := a.GetKeyRewrap()
	if op.GetKeyId() == 0 || len(op.GetItems()) == 0 || len(op.GetItems()) > maxRewraps {
		return refuse("number of versions")
	}
	for _, i := range op.GetItems() {
		if len(i.GetRecord()) != recordKeySize || i.GetVersion() == 0 || len(i.GetDigest()) != digestSize || len(i.GetWrapped()) > maxWrapped {
			return refuse("version")
		}
	}
	return nil
}
