package main

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/presets"
)

// sayUncovered names the copies that the same agents can use under another limit, or none. After --read-only, it also names
// their other ways to write.
func sayUncovered(ctx context.Context, c *client.Client, log *notice.Log, set *hexrv1.SetLimitResponse, readOnly bool, callerFlags string) {
	prefix := set.GetPath()
	if readOnly {
		prefix = ""
	}
	all, err := calls.Overlapping(ctx, c, prefix, set.GetScope())
	if err != nil {
		log.Say("the limit was changed, but hexrd could not look for keys that it does not cover: %v", err)
	}
	var limited *hexrv1.Binding
	var others []*hexrv1.SecretInfo
	for _, s := range all {
		switch {
		case s.GetPath() != set.GetPath():
			others = append(others, s)
		case s.GetScope() == set.GetScope():
			limited = s.GetBinding()
		case proto.Equal(s.GetLimit(), set.GetLimit()):
		case s.GetBinding() == nil:
			log.Say("not covered: the copy in %s is not hidden. To remove it, run `hexrd destroy %s --all --scope '%[1]s'%[3]s`", s.GetScope(), s.GetPath(), callerFlags)
		default:
			log.Say("not covered: the copy in %s (%s). To change it too, repeat this command with --scope '%[1]s' as its only scope flag", s.GetScope(), s.GetLimit().Text())
		}
	}
	if readOnly && limited != nil {
		sayOtherWrites(log, limited, others, callerFlags)
	}
}

// sayOtherWrites names what can still write at a read-only key's service. It knows a readable key only by its name.
func sayOtherWrites(log *notice.Log, limited *hexrv1.Binding, others []*hexrv1.SecretInfo, callerFlags string) {
	service, _ := presets.ReadOnlyFor(limited)
	if service.ReadNote != "" {
		log.Say("%s", service.ReadNote)
	}
	for _, s := range others {
		named, known := presets.Of(s.GetPath())
		_, canLimit := presets.ReadOnlyFor(s.GetBinding())
		switch {
		case s.GetDeletedAt() != nil, s.GetOnlyBinding(), s.GetLimit().GetReadOnly():
		case s.GetBinding() == nil && known && named.Name == service.Name:
			log.Say("not covered: %s in %s is not hidden, so agents can write with it. Remove it, or hide and limit it", s.GetPath(), s.GetScope())
		case !writesToHostOf(s.GetBinding(), limited):
		case canLimit:
			log.Say("not covered: %s in %s can still write. Run `hexrd limit %[1]s --read-only --scope '%[2]s'%[3]s`", s.GetPath(), s.GetScope(), callerFlags)
		default:
			log.Say("not covered: %s in %s can still write. Put it again, and add --methods GET,HEAD to its binding "+
				"(that needs the key: see docs/leaving.md)", s.GetPath(), s.GetScope())
		}
	}
}

// writesToHostOf reports whether b allows more than GET and HEAD at one of other's hosts.
func writesToHostOf(b, other *hexrv1.Binding) bool {
	return slices.ContainsFunc(b.GetTargets(), func(t *hexrv1.Target) bool {
		writes := len(t.GetMethods()) == 0 || slices.ContainsFunc(t.GetMethods(), func(m string) bool { return m != "GET" && m != "HEAD" })
		return writes && slices.ContainsFunc(other.GetTargets(), func(o *hexrv1.Target) bool { return o.GetHost() == t.GetHost() })
	})
}
