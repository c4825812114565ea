package targets

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Guessable reports whether a binding has no lead, or one that is only its key's mode, such as sk_live_. No proxy requires such a lead.
func Guessable(b *hexrv1.Binding) bool { return b.GetLead() == presets.ModeAt(b, b.GetLead()) }

// WithMode returns a copy of b whose lead is only the value's mode, if it has one. It returns b itself if that is nil or has another
// kind of lead.
func WithMode(value string, b *hexrv1.Binding) *hexrv1.Binding {
	if b == nil || !Guessable(b) {
		return b
	}
	b = proto.CloneOf(b)
	b.Lead = presets.ModeAt(b, value)
	return b
}

// FollowMode returns the binding for a put that replaces before. If before's lead shows a mode, the result keeps that lead, with the
// value's mode. Otherwise it is wanted, which is nil for a put that inherits its binding.
func FollowMode(value string, wanted, before *hexrv1.Binding) *hexrv1.Binding {
	b := proto.CloneOf(cmp.Or(wanted, before))
	was, is := presets.ModeAt(before, before.GetLead()), presets.ModeAt(b, value)
	inheritsSame := wanted == nil && was == is
	if was == "" || is == "" || inheritsSame || wanted.GetLead() != "" {
		return wanted
	}
	b.Lead = is + strings.TrimPrefix(before.GetLead(), was)
	return b
}
