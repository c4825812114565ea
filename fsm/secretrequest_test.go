package fsm_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const foreignProvisioner = "spiffe://" + td + "/hexr/provisioner/evil/ci"

// asked are the requests that a caller sees.
func (b bench) asked(caller string) (all []*fsmpb.SecretRequest) {
	b.T.Helper()
	grant := b.One(caller, &fsmpb.Access{Op: &fsmpb.Access_ListRequests{ListRequests: &fsmpb.ListRequests{}}}, ok).GetListGrant()
	_ = b.Read(func(r fsm.Rows) error {
		all = fsm.SecretRequests(r, b.State(), grant)
		return nil
	})
	return all
}

// TestRequestIsAnsweredOnce: the secret is there exactly when the request is approved, and for the agent that asked.
func TestRequestIsAnsweredOnce(t *testing.T) {
	b := newCluster(t)
	asked := b.One(mainID, ask("crm", "for the report"), ok).GetSecretRequest()
	if same := b.One(researID, ask("crm", "please"), ok).GetSecretRequest(); same.GetId() != asked.GetId() || same.GetReason() != "for the report" {
		t.Errorf("another process of the agent made another request: %v", same)
	}
	id := asked.GetId()
	b.One(provID, approve("other", agentScope, "v", id), none)
	b.One(provID, approve("crm", tenantScope, "v", id), none)
	b.One(foreignProvisioner, approve("crm", agentScope, "v", id), no)
	b.One(foreignProvisioner, deny("crm", agentScope, id, ""), no)
	b.One(mainID, approve("crm", agentScope, "v", id), no)
	b.One(mainID, get("crm", "", 0), none)
	if open := b.asked(provID); len(open) != 1 || open[0].GetState() != fsmpb.SecretRequest_STATE_OPEN {
		t.Errorf("refused answers left %v", open)
	}

	b.One(provID, approve("crm", agentScope, "v", id), ok)
	b.One(researID, get("crm", "", 0), ok)
	b.One(otherID, get("crm", "", 0), none)
	b.One(provID, approve("crm", agentScope, "again", id), none)
	b.One(provID, deny("crm", agentScope, id, ""), none)
	if got := b.One(mainID, get("crm", "", 0), ok).GetSecret(); got.GetVersion() != 1 {
		t.Errorf("an answered request changed the secret to version %d", got.GetVersion())
	}
	if state := b.asked(mainID)[0].GetState(); state != fsmpb.SecretRequest_STATE_APPROVED {
		t.Errorf("the agent is told %v", state)
	}
	if same := b.One(mainID, ask("crm", "for the report"), ok).GetSecretRequest(); same.GetState() != fsmpb.SecretRequest_STATE_APPROVED {
		t.Errorf("an agent that polls is told %v", same)
	}
	b.One(mainID, ask("crm", "again"), clash) // it has that
}

// TestDeniedRequest: the agent reads why, and may ask again with another reason.
func TestRequestNamesItsAskers(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, ask("early", "below level 4"), ok)
	b.One(operID, raise(4, 1), ok)
	if early := b.One(researID, ask("early", "too"), ok).GetSecretRequest(); len(early.GetAskers()) > 0 {
		t.Errorf("the request names somebody who did not give its reason: %v", early)
	}
	want := []string{"main", "r0", "r1", "r2", "r3", "r4", "r5", "r6"}
	for _, role := range append(want, "r0", "ninth") {
		b.One(strings.TrimSuffix(mainID, "main")+role, ask("crm", "for "+role), ok)
		b.One(mainID, ask("crm", "again"), ok)
	}
	var got []string
	for _, a := range b.asked(provID)[1].GetAskers() {
		got = append(got, a.GetRole())
	}
	if !slices.Equal(got, want) {
		t.Errorf("the askers are %q, want %q", got, want)
	}
}

func TestDeniedRequest(t *testing.T) {
	b := newCluster(t)
	first := b.One(mainID, ask("crm", "give me"), ok).GetSecretRequest()
	b.One(provID, deny("crm", agentScope, first.GetId(), "say what for"), ok)
	if all := b.asked(mainID); len(all) != 1 || all[0].GetAnswer() != "say what for" || all[0].GetState() != fsmpb.SecretRequest_STATE_DENIED {
		t.Errorf("the agent is told %v", all)
	}
	if same := b.One(mainID, ask("crm", "give me"), ok).GetSecretRequest(); same.GetAnswer() != "say what for" {
		t.Errorf("an agent that polls is told %v", same)
	}
	second := b.One(mainID, ask("crm", "for the report"), ok).GetSecretRequest()
	if second.GetId() == first.GetId() {
		t.Error("a request that was denied is open again")
	}
	if all := b.asked(provID); len(all) != 2 || all[0].GetAnswer() != "say what for" {
		t.Errorf("the next provisioner doesn't see the denial: %v", all)
	}
	if again := b.One(mainID, ask("crm", "give me"), ok).GetSecretRequest(); again.GetId() != second.GetId() {
		t.Errorf("an old denial hides the open request: %v", again)
	}
	b.One(provID, deny("crm", agentScope, second.GetId(), "no"), ok)
	if again := b.One(mainID, ask("crm", "give me"), ok).GetSecretRequest(); again.GetId() != first.GetId() {
		t.Errorf("a reason that was denied is heard again: %v", again)
	}
	b.One(provID, approve("crm", agentScope, "v", b.One(mainID, ask("crm", "please"), ok).GetSecretRequest().GetId()), ok)
	b.One(mainID, ask("crm", "give me"), clash) // it has the secret, whatever was denied before
}

// TestRequestsAreBounded: an agent has 20 open requests at most, and none for ever.
func TestRequestsAreBounded(t *testing.T) {
	b := newCluster(t)
	path := func(i int) string { return "k" + string(rune('a'+i)) }
	for i := range mostOpenRequests {
		b.One(mainID, ask(path(i), "r"), ok)
	}
	b.One(researID, ask("one-more", "r"), full)
	b.One(mainID, ask(path(0), "r"), ok) // it is open already
	b.One(otherID, ask("one-more", "r"), ok)
	if mine, all := b.asked(mainID), b.asked(provID); len(mine) != mostOpenRequests || len(all) != mostOpenRequests+1 || len(b.asked(foreignProvisioner)) != 0 {
		t.Errorf("an agent sees %d requests, its provisioner %d", len(mine), len(all))
	}
	first := b.asked(mainID)[0]
	b.Now += 7 * 24 * int64(time.Hour)
	if all := b.asked(provID); len(all) != 0 {
		t.Errorf("%d requests are open after a week", len(all))
	}
	b.One(provID, approve(first.GetPath(), agentScope, "late", first.GetId()), none)
	b.One(mainID, ask("one-more", "r"), ok)
}

// TestSecretEndsInTime: no read finds a version whose time is over, whoever rotated it meanwhile, and a sweep destroys it.
func TestSecretEndsInTime(t *testing.T) {
	b := newCluster(t)
	short := func(path string) *fsmpb.Access {
		a := put(path, agentScope, "v")
		a.GetPut().Ttl = int64(time.Hour)
		return a
	}
	b.One(provID, short("k"), ok)
	b.One(provID, short("renewed"), ok)
	b.One(provID, short("rotated"), ok)
	longGrace := begin("rotated", agentScope, time.Minute)
	longGrace.GetRotateBegin().Grace = int64(24 * time.Hour)
	b.One(provID, longGrace, ok)
	b.One(provID, stage("rotated", agentScope, 1, "next"), ok)
	b.One(provID, commit("rotated", agentScope, 1, 2), ok)
	b.Now += int64(time.Hour) - int64(time.Second)
	b.One(mainID, get("k", "", 0), ok)
	b.One(mainID, get("rotated", "", 1), ok)
	b.Now += int64(time.Second)
	b.One(mainID, get("k", "", 0), none)
	listed := b.list(fsm.ListQuery{Now: b.Now, Scopes: []string{agentScope}, Prefix: "k", Limit: 1}).Secrets[0]
	if described := b.One(mainID, &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: "k"}}}, ok).GetSecret(); !listed.GetDestroyed() || !described.GetDestroyed() {
		t.Errorf("before the sweep, list shows %v, and describe %v", listed, described)
	}
	b.One(mainID, get("rotated", "", 1), none)
	b.One(mainID, get("rotated", "", 0), ok)
	b.One(mainID, ask("k", "once more"), ok)
	renewed := short("renewed")
	renewed.GetPut().ExpectedVersion = new(uint64) // none is there, as for who reads
	b.One(provID, renewed, ok)
	b.One(nodeID, sweep(), ok)
	if n := b.stored(fsm.TableValue); n != 2 { // the new ones of renewed and rotated
		t.Errorf("the sweep left %d values", n)
	}
	if n := len(b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: 10, IncludeDeleted: true}).Secrets); n != 2 {
		t.Errorf("%d secrets are listed", n)
	}
}

// TestEndsLeaveWithTheirVersions: an agent can't fill the queue of ends with versions that are long gone.
func TestEndsLeaveWithTheirVersions(t *testing.T) {
	b := newCluster(t)
	b.Set("versions_kept", "1")
	short := func() *fsmpb.Access {
		a := put("k", agentScope, "v")
		a.GetPut().Ttl = int64(time.Hour)
		return b.Access(mainID, a)
	}
	for range 10 {
		b.Now += int64(time.Second)
		b.All(ok, short(), short()) // they end at the same time, and the second one stays
	}
	if n := b.stored(fsm.TableExpiry); n != 1 {
		t.Errorf("%d ends are queued for one version", n)
	}
	b.Now += int64(2 * time.Hour)
	b.One(nodeID, sweep(), ok)
	if n := b.stored(fsm.TableValue); n != 0 {
		t.Errorf("the sweep left %d values", n)
	}
}
