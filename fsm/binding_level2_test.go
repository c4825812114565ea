package fsm_test

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func withLead(lead string, b *fsmpb.Binding) *fsmpb.Binding {
	b.Lead = lead
	return b
}

func inSegment(before string) *fsmpb.Binding {
	return &fsmpb.Binding{Targets: []*fsmpb.Target{{Host: "api.example", Prefix: "/file", Place: fsmpb.Target_PLACE_PATH, Before: before}}}
}

func alsoBearer(place fsmpb.Target_Place, name string) *fsmpb.Binding {
	return &fsmpb.Binding{Targets: []*fsmpb.Target{{Host: "api.example", Prefix: "/file", Place: place, Name: name, AlsoBearer: true}}}
}

func TestBindingsOfLevel2(t *testing.T) {
	for _, c := range []struct {
		binding   *fsmpb.Binding
		audited   string
		oldBroker fsmpb.Outcome
	}{
		{withLead("hf_", bound("api.example", "/file")), "/file", ok},
		{inSegment("bot"), "/file/bot{}", no},
		{alsoBearer(fsmpb.Target_PLACE_HEADER, "apikey"), "/file", no},
	} {
		if b := levelOne(t); b.State().Validate(b.Access(provID, putAs(other, c.binding))) == nil {
			t.Errorf("level 1 accepts %v", c.binding)
		}
		b := levelTwo(t)
		b.One(provID, putAs(other, c.binding), ok)
		b.wantRow(audit.OpPut, "for api.example:443"+c.audited)
		if res := b.One(mainID, use("k", "api.example", "/file/bothexr~k/x"), c.oldBroker); c.oldBroker == no && res.GetSecret() != nil {
			t.Errorf("an old broker gets %v", res)
		}
		a := use("k", "api.example", "/file/bothexr~k/x")
		a.GetUse().BrokerLevel = 2
		b.One(mainID, a, ok)
		b.wantRow(audit.OpUse, "via acme/b1 POST api.example:443/file")
	}
}

func TestInvalidBindingsOfLevel2(t *testing.T) {
	for _, b := range []*fsmpb.Binding{
		{Lead: "hf_"}, withLead("hf_", postgres("app")), withLead("a b", inSegment("")), withLead("hexr~other", inSegment("")),
		withLead(strings.Repeat("a", 513), inSegment("")), inSegment("a/"), inSegment("%2"), inSegment("?"),
		alsoBearer(fsmpb.Target_PLACE_QUERY, "key"), alsoBearer(fsmpb.Target_PLACE_HEADER, "authorization"),
	} {
		if binding.Check(b) == nil {
			t.Errorf("%v is accepted", b)
		}
	}
}

func TestRollbackIgnoresTheLead(t *testing.T) {
	b := levelTwo(t)
	b.One(provID, putAs(other, withLead("first", inSegment(""))), ok)
	b.One(provID, putAs(other, withLead("second", inSegment(""))), ok)
	b.One(provID, rollback(0), ok)
}
