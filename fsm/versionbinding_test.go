package fsm_test

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const tableBinding fsm.Table = 'B'

func toHosts(hosts ...string) *fsmpb.Binding {
	b := &fsmpb.Binding{Service: "preset"}
	for _, host := range hosts {
		b.Targets = append(b.Targets, bound(host+".example", "").GetTargets()...)
	}
	return b
}

func withMethods(methods ...string) *fsmpb.Binding {
	b := toHosts("a")
	b.Targets[0].Methods = methods
	return b
}

func (b bench) wantRollbackTo(want *fsmpb.Binding) {
	b.T.Helper()
	if got := b.One(provID, rollback(1), ok).GetWritten().GetBinding(); !proto.Equal(got, want) {
		b.T.Errorf("the binding is %v, want %v", got, want)
	}
}

func TestRollbackRestoresABindingThatAllowsNoMore(t *testing.T) {
	atRoot, atPort := inSegment(""), toHosts("a")
	atRoot.Targets[0].Prefix, atPort.Targets[0].Port = "", 8443
	for name, c := range map[string]struct {
		first, second   *fsmpb.Binding
		returns, mutual bool // the first after the second, and the second after the first
	}{
		"another lead":     {withLead("1:", inSegment("")), withLead("2:", inSegment("")), true, true},
		"no lead":          {toHosts("a"), withLead("xoxb-", toHosts("a")), true, true},
		"another order":    {toHosts("a", "b"), toHosts("b", "a"), true, true},
		"fewer hosts":      {toHosts("b"), toHosts("a", "b"), true, false},
		"a longer prefix":  {bound("a.example", "/v1/chat"), bound("a.example", "/v1"), true, false},
		"fewer methods":    {withMethods("GET"), withMethods("GET", "POST"), true, false},
		"not all methods":  {withMethods("GET"), withMethods(), true, false},
		"not readable":     {toHosts("a"), &fsmpb.Binding{}, true, false},
		"another host":     {toHosts("a"), toHosts("b"), false, false},
		"another port":     {toHosts("a"), atPort, false, false},
		"a similar prefix": {bound("a.example", "/v10"), bound("a.example", "/v1"), false, false},
		"another place":    {inSegment(""), bound("api.example", "/file"), false, false},
		"another segment":  {inSegment(""), atRoot, false, false},
		"an exchange":      {exchanged(clientCredentials), bound("api.example", ""), false, false},
		"another CA":       {postgres("app"), trusting(postgres("app"), someCA, false), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			try := func(earlier, today *fsmpb.Binding, returns bool) {
				b := newCluster(t)
				b.One(operID, raise(3, 1), ok)
				b.Set("versions_kept", "2") // the copy prunes its source
				b.One(provID, putAs(other, earlier), ok)
				b.One(provID, putAs(other, today), ok)
				b.One(mainID, rollback(1), no)
				if returns {
					b.wantRollbackTo(earlier)
				} else {
					b.One(provID, rollback(1), no)
				}
			}
			try(c.first, c.second, c.returns)
			try(c.second, c.first, c.mutual)
		})
	}
}

func TestRollbackFindsAnEarlierPresetByItsDigest(t *testing.T) {
	b := levelTwo(t)
	b.One(provID, putAs(other, toHosts("a", "b")), ok)
	b.One(provID, putAs(other, toHosts("own")), ok)
	b.One(provID, putAs(other, withLead("today", toHosts("a", "b", "c"))), ok)
	b.One(provID, rollback(1), no)
	if n := b.stored(tableBinding); n != 0 {
		t.Errorf("level 2 stored %d bindings", n)
	}
	b.One(operID, raise(3, 1), ok)
	b.One(provID, rollback(2), no)
	b.wantRollbackTo(withLead("today", toHosts("a", "b")))
	b.wantRow(audit.OpPut, "rollback to version 1, for a.example:443 and b.example:443")
	b.One(mainID, use("k", "b.example", "/"), ok)
	b.One(mainID, use("k", "c.example", "/"), fsmpb.Outcome_OUTCOME_UNBOUND)
}

func TestRollbackRestoresNoReplacedGrant(t *testing.T) {
	b := newCluster(t)
	b.One(operID, raise(3, 1), ok)
	b.One(provID, putAs(oauthGrant, exchanged(refreshToken)), ok)
	b.One(provID, putAs(other, &fsmpb.Binding{}), ok)
	b.One(provID, rollback(1), no)
}

func TestBindingsAreDeletedWithTheirVersions(t *testing.T) {
	b, next := newCluster(t), func() *fsmpb.Access { return putAs(other, toHosts("a")) }
	b.One(operID, raise(3, 1), ok)
	b.Set("versions_kept", "3")
	for i, step := range []struct {
		access *fsmpb.Access
		rows   int
	}{
		{next(), 0}, {next(), 1}, {next(), 2}, {next(), 2},
		{destroy("k", agentScope, 4), 2}, {next(), 1},
		{destroy("k", agentScope, 3), 0},
		{begin("k", agentScope, time.Minute), 0}, {stage("k", agentScope, 1, "staged"), 0}, {commit("k", agentScope, 1, 6), 1},
		{destroy("k", agentScope, 0), 0},
	} {
		b.One(provID, step.access, ok)
		if n := b.stored(tableBinding); n != step.rows {
			t.Fatalf("step %d leaves %d bindings, want %d", i, n, step.rows)
		}
	}
}
