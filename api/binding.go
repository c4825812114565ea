package api

import (
	"bytes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// parseBinding converts the binding of a put; nil: it is not given.
func parseBinding(b *hexrv1.Binding) (*fsmpb.Binding, error) {
	if b == nil {
		return nil, nil
	}
	parsed := &fsmpb.Binding{Service: b.GetService()}
	for _, t := range b.GetTargets() {
		parsed.Targets = append(parsed.Targets, &fsmpb.Target{
			Host: t.GetHost(), Port: t.GetPort(), Prefix: t.GetPrefix(), Methods: t.GetMethods(),
			Place: fsmpb.Target_Place(t.GetPlace()), Name: t.GetName(), Before: t.GetBefore(),
		})
	}
	if err := binding.Check(parsed); err != nil {
		return nil, invalid("binding." + err.Error())
	}
	return parsed, nil
}

// bindingInfo is the inverse of parseBinding.
func bindingInfo(b *fsmpb.Binding) *hexrv1.Binding {
	if b == nil {
		return nil
	}
	info := &hexrv1.Binding{Service: b.GetService()}
	for _, t := range b.GetTargets() {
		info.Targets = append(info.Targets, targetInfo(t))
	}
	return info
}

func targetInfo(t *fsmpb.Target) *hexrv1.Target {
	return &hexrv1.Target{
		Host: t.GetHost(), Port: t.GetPort(), Prefix: t.GetPrefix(), Methods: t.GetMethods(),
		Place: hexrv1.Place(t.GetPlace()), Name: t.GetName(), Before: t.GetBefore(),
	}
}

// sendable reports whether a broker can put the value into an HTTP header unchanged. A value under 8 bytes is too easy to guess,
// and too likely to occur by chance to be masked in answers. A placeholder would replace a key that nobody can read back.
// The result goes into the log entry, because only the state machine knows for certain whether the secret is brokered.
func sendable(value seal.Plaintext) bool {
	v := value.Reveal()
	return len(v) >= 8 && len(v) <= 8<<10 && v[0] != ' ' && v[len(v)-1] != ' ' && !bytes.Contains(v, []byte(hexrv1.PlaceholderMark)) &&
		!bytes.ContainsFunc(v, func(r rune) bool { return r < ' ' || r > '~' })
}
