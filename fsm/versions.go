package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// versions lists the versions that are kept.
func (x *access) versions(op *fsmpb.Versions) *fsmpb.Result {
	r, refused := x.resolveListed(op.GetPath(), op.GetScope(), x.record)
	if refused != nil {
		return refused
	}
	list := &fsmpb.VersionList{Path: r.path, Scope: r.scope.String()}
	for _, v := range r.head.GetVersions() {
		list.Versions = append(list.Versions, &fsmpb.VersionInfo{
			Version: v.GetVersion(), CreatedAt: v.GetCreatedAt(), Size: v.GetSize(),
			Deleted: r.head.GetDeletedAt() != 0 || v.GetDeletedAt() != 0, DeletedAt: v.GetDeletedAt(), Destroyed: v.GetDestroyed() || x.ended(v),
			Pending: v.GetPending(), Current: v.GetVersion() == r.current() && !v.GetDestroyed(), ExpiresAt: v.GetExpiresAt(),
			BindingChanged: x.st.Level >= 4 && x.bindingChanged(r, v),
		})
	}
	return fsmpb.Granted(&fsmpb.Result_VersionList{VersionList: list})
}

// bindingChanged reports whether v is an earlier version to which a rollback cannot return, because of its binding.
func (x *access) bindingChanged(r *record, v *fsmpb.VersionMeta) bool {
	if v.GetVersion() >= r.current() || v.GetDestroyed() {
		return false
	}
	_, ok := x.bindingToRestore(r, v)
	return !ok
}
