package fsm

import (
	"bytes"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// A replaced version remembers its binding for a rollback. Level 2 keeps a digest in the head. Level 3 also keeps the binding, in a
// row of its own, because every access reads the head.

// rememberBinding notes the binding of the current version, just before another one replaces it. Doing so that late also covers
// a version that was written at a lower level.
func (x *access) rememberBinding(r *record) {
	v, bound := r.version(0), r.head.GetBinding()
	if x.st.Level < 2 || v == nil || bound == nil {
		return
	}
	v.BindingDigest = bindingDigest(bound)
	if x.st.Level >= 3 && !v.GetDestroyed() {
		x.t.Set(tableBinding, valueKey(r.key, v.GetVersion()), bound)
	}
}

func (x *access) forgetBinding(r *record, v *fsmpb.VersionMeta) {
	if x.st.Level >= 3 && len(v.GetBindingDigest()) > 0 {
		x.t.Delete(tableBinding, valueKey(r.key, v.GetVersion()))
	}
}

// bindingToRestore returns the binding under which a replaced version may become current again, if there is one. The version's writer
// chose its targets, and it undoes no later restriction.
func (x *access) bindingToRestore(r *record, v *fsmpb.VersionMeta) (_ *fsmpb.Binding, ok bool) {
	today, had := r.head.GetBinding(), &fsmpb.Binding{}
	switch {
	case !v.GetBrokered():
		return today, true
	case x.st.Level < 3:
		return today, bytes.Equal(v.GetBindingDigest(), bindingDigest(today))
	case x.t.Get(tableBinding, valueKey(r.key, v.GetVersion()), had):
		return had, !isGrant(had) && allowsNoMore(had, today)
	}
	// Only a digest is known. A preset gains targets at its end, so its earlier forms are today's without the last targets.
	for had = proto.CloneOf(today); len(had.GetTargets()) > 0; had.Targets = had.Targets[:len(had.Targets)-1] {
		if bytes.Equal(v.GetBindingDigest(), bindingDigest(had)) {
			return had, true
		}
	}
	return nil, false
}

// allowsNoMore reports whether limit allows every use that b does. A plain secret, whose binding is nil, allows all.
func allowsNoMore(b, limit *fsmpb.Binding) bool {
	if limit == nil {
		return true
	}
	for _, t := range b.GetTargets() {
		if !slices.ContainsFunc(limit.GetTargets(), func(wide *fsmpb.Target) bool { return coversTarget(wide, t) }) {
			return false
		}
	}
	return proto.Equal(b.GetExchange(), limit.GetExchange())
}

// coversTarget reports whether t equals wide, apart from a longer prefix or fewer methods.
func coversTarget(wide, t *fsmpb.Target) bool {
	t = proto.CloneOf(t)
	// The prefix of a path target also says which segment gets the value.
	if t.GetPlace() != fsmpb.Target_PLACE_PATH && strings.HasPrefix(t.GetPrefix(), wide.GetPrefix()+"/") {
		t.Prefix = wide.GetPrefix()
	}
	refused := func(method string) bool {
		return len(wide.GetMethods()) > 0 && !slices.Contains(wide.GetMethods(), method)
	}
	if len(t.GetMethods()) > 0 && !slices.ContainsFunc(t.GetMethods(), refused) {
		t.Methods = wide.GetMethods()
	}
	return proto.Equal(t, wide)
}

// bindingDigest is stored, so TestBindingDigestIsStable pins it. It omits the lead, which does not decide where a value may go.
func bindingDigest(b *fsmpb.Binding) []byte {
	if b.GetLead() != "" {
		b = proto.CloneOf(b)
		b.Lead = ""
	}
	encoded, _ := deterministic.Marshal(b) // it was just unmarshalled
	digest := seal.Digest(encoded)
	return digest[:]
}
