package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// describe shows the metadata of the latest version, also of a deleted record.
func (x *access) describe(op *fsmpb.Describe) *fsmpb.Result {
	if op.GetCopyPath() != "" {
		return x.prepareCopy(op)
	}
	r, refused := x.resolveListed(op.GetPath(), op.GetScope(), x.recordToRead)
	if refused != nil {
		return refused
	}
	secret := r.metadata(x.t, x.st.Time)
	secret.Counts = x.visibleCounts(r)
	x.version = secret.GetVersion()
	return fsmpb.Granted(&fsmpb.Result_Secret{Secret: secret})
}
