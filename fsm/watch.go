package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// watch only grants the scopes. The node that was asked then reads their changes from its own store.
func (x *access) watch(op *fsmpb.Watch) *fsmpb.Result { return x.grantScopes(op.GetScope()) }

func validateWatch(a *fsmpb.Access, trustDomain string) error {
	w := a.GetWatch()
	if _, err := ParsePrefix(w.GetPrefix()); err != nil {
		return refuse("prefix")
	}
	if w.GetPath() != "" {
		if _, err := ParsePath(w.GetPath()); err != nil || w.GetPrefix() != "" {
			return refuse("path")
		}
	}
	return validScope(w.GetScope(), trustDomain, true)
}
