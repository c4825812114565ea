package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// watch only grants the scopes. The node that was asked then reads their changes from its own store.
func (x *access) watch(op *fsmpb.Watch) *fsmpb.Result { return x.grantScopes(op.GetScope()) }
