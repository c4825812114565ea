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
		trusting(inSegment(""), someCA, false), trusting(inSegment(""), "", true), trusting(postgres("app"), strings.Repeat(someCA, 200), false),
		trusting(postgres("app"), someCA+strings.ReplaceAll(someCA, "CERTIFICATE", "PRIVATE KEY"), false),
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

const someCA = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"

func trusting(b *fsmpb.Binding, ca string, passwordAuth bool) *fsmpb.Binding {
	b.Targets[0].Ca, b.Targets[0].PasswordAuth = ca, passwordAuth
	return b
}

func TestDatabaseOptions(t *testing.T) {
	for audited, with := range map[string]*fsmpb.Binding{
		"?ca=da52b1c8cd21eb8e4a2e51cc951ee3ff": trusting(postgres("app"), strings.Repeat(someCA, 100), false),
		"?password_auth":                       trusting(postgres("app"), "", true),
	} {
		if b := levelOne(t); b.State().Validate(b.Access(provID, putAs(password, with))) == nil {
			t.Errorf("level 1 accepts %s", audited)
		}
		b := levelTwo(t)
		b.One(provID, putAs(password, postgres("app")), ok)
		b.One(provID, putAs(password, with), ok)
		b.wantRow(audit.OpPut, "for postgresql://bot@db.example:5432/app"+audited)
		if res := b.One(provID, rollback(0), no); res.GetReason() != fsmpb.Reason_REASON_BINDING_CHANGED {
			t.Errorf("a rollback under %s: %v", audited, res)
		}
		if res := b.One(mainID, connect("app"), no); res.GetSecret() != nil || res.GetReason() != fsmpb.Reason_REASON_BROKER_TOO_OLD {
			t.Errorf("an old broker gets %v", res)
		}
		a := connect("app")
		a.GetUse().BrokerLevel = 2
		b.One(mainID, a, ok)
	}
}
