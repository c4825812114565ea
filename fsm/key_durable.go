package fsm

import (
	"bytes"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// keyDurable records that the calling node holds keys. The first report of a pending key fixes its fingerprint. If two nodes each
// generated a key for that ID, the second is refused and fetches the first one's. A report is accepted in full or not at all.
func (x *access) keyDurable(op *fsmpb.KeyDurable) *fsmpb.Result {
	x.detail = keyNames(op.GetKeys())
	for _, r := range op.GetKeys() {
		k := x.st.key(r.GetKind(), r.GetKeyId())
		if k == nil || k.GetState() == fsmpb.Key_STATE_ABANDONED {
			return notFound()
		}
		if len(k.GetFingerprint()) > 0 && !bytes.Equal(k.GetFingerprint(), r.GetFingerprint()) {
			return conflict()
		}
	}
	for _, r := range op.GetKeys() {
		x.st.changeKey(x.st.key(r.GetKind(), r.GetKeyId()), func(k *fsmpb.Key) {
			k.Fingerprint, k.Holders = r.GetFingerprint(), withID(k.GetHolders(), x.caller.Name)
		})
	}
	return granted()
}

func validateKeyDurable(a *fsmpb.Access, _ string) error {
	return validReports(a.GetKeyDurable().GetKeys())
}
