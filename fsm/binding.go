package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// A secret with a binding is brokered: no agent can read it, and brokers put it into those requests of
// agents that fit one of the binding's targets. Whoever says where a value may go must bring the value:
// so only a put sets a binding, and nobody can send a value that it doesn't know to a host of its choice.

// bindingOf is the binding that a record has after a put; nil: it is a plain secret.
func (r *record) bindingOf(op *fsmpb.Put) *fsmpb.Binding {
	switch {
	case len(op.GetBinding().GetTargets()) > 0:
		return op.GetBinding()
	case op.GetBinding() != nil:
		return nil
	}
	return r.keptBinding()
}

// keptBinding is the binding that the record's next value inherits. A put after a deletion begins anew.
func (r *record) keptBinding() *fsmpb.Binding {
	if r.head.GetDeletedAt() != 0 {
		return nil
	}
	return r.head.GetBinding()
}

// bind gives the record a binding, for the versions to come. The versions before often hold the same
// key: they can't be read again either, whatever is put later.
func (r *record) bind(b *fsmpb.Binding) {
	r.head.Binding = b
	if b == nil {
		return
	}
	for _, v := range r.head.GetVersions() {
		v.Brokered = true
	}
}
