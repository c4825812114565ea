package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func TestScopesDecideWhoReads(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("key", agentScope, "agent's"), ok)
	b.One(mainID, put("notes", researScope, "researcher's"), ok)
	b.One(provID, put("shared", tenantScope, "tenant's"), ok)
	for _, c := range []struct {
		name, caller, path, scope string
		want                      fsmpb.Outcome
	}{
		{"own agent", writerID, "key", "", ok},
		{"own process", researID, "notes", "", ok},
		{"sibling's is denied", writerID, "notes", "", no},
		{"main can't read a process's", mainID, "notes", "", no},
		{"pinned sibling", writerID, "notes", researScope, no},
		{"tenant's from another agent", otherID, "shared", "", ok},
		{"another agent's is not found", otherID, "key", "", none},
		{"another agent's, pinned, is denied", otherID, "key", agentScope, no},
		{"another tenant", foreign, "shared", "", none},
		{"another tenant, pinned", foreign, "shared", tenantScope, no},
		{"provisioners never read", provID, "shared", tenantScope, no},
		{"operators never read", operID, "shared", tenantScope, no},
		{"auditors never read", audID, "shared", tenantScope, no},
		{"nodes never read", nodeID, "shared", tenantScope, no},
		{"nothing there", writerID, "nothing", "", none},
	} {
		t.Run(c.name, func(t *testing.T) {
			b.T = t
			b.One(c.caller, get(c.path, c.scope, 0), c.want)
		})
	}
}

func TestNarrowestRecordDecides(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "agent"), ok)
	b.One(researID, put("k", researScope, "process"), ok)
	b.reads(researID, 0, "process")
	b.One(researID, put("k", agentScope, "hidden"), shadow)
	b.One(researID, del("k", researScope), ok)
	b.One(researID, get("k", "", 0), none) // a deleted one hides the broader ones
	b.One(mainID, destroy("k", researScope, 0), ok)
	b.reads(researID, 0, "agent")
}

// TestProvisionedRecordsWin: what people provided is read, whatever a process put in a
// narrower scope before, and no process can put its own in front of it.
func TestProvisionedRecordsWin(t *testing.T) {
	b := newCluster(t)
	describe := &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: "k"}}}
	versions := &fsmpb.Access{Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: "k"}}}
	all := func(scope, value string) {
		t.Helper()
		b.reads(researID, 0, value)
		b.reads(researID, 1, value)
		if s := b.One(researID, describe, ok).GetSecret().GetScope(); s != scope {
			t.Errorf("described is %s", s)
		}
		if s := b.One(researID, versions, ok).GetVersionList().GetScope(); s != scope {
			t.Errorf("the versions are of %s", s)
		}
	}
	b.One(mainID, put("k", agentScope, "agent"), ok)
	b.One(researID, put("k", researScope, "process"), ok)
	rotation := b.One(researID, begin("k", researScope, time.Hour), ok).GetRotation().GetGeneration()
	all(researScope, "process")

	b.One(provID, put("k", tenantScope, "tenant"), ok)
	all(tenantScope, "tenant")
	b.One(researID, put("k", researScope, "again"), shadow)
	b.One(mainID, put("k", researScope, "again"), shadow)
	b.One(writerID, put("k", agentScope, "again"), shadow)
	b.One(researID, stage("k", researScope, rotation, "staged"), shadow)
	b.One(writerID, begin("k", agentScope, time.Hour), shadow)
	b.One(researID, abort("k", researScope, rotation), ok)
	if got := string(b.One(researID, get("k", researScope, 0), ok).GetSecret().GetSealed()); got != "sealed process" {
		t.Errorf("the process's own scope has %q", got)
	}

	b.One(provID, put("k", agentScope, "provided"), ok) // the agent's record is the provisioner's now
	b.reads(researID, 0, "provided")
	b.reads(otherID, 0, "tenant")
	b.One(provID, destroy("k", tenantScope, 0), ok)
	b.One(researID, put("k", researScope, "again"), shadow)

	b.One(provID, del("k", agentScope), ok)
	b.One(researID, get("k", "", 0), none) // and not the process's own, all at once
	b.One(researID, put("k", researScope, "again"), shadow)
	b.One(provID, destroy("k", agentScope, 0), ok)
	all(researScope, "process")
	b.One(researID, put("k", researScope, "again"), ok)
}

func TestWhoWrites(t *testing.T) {
	b := newCluster(t)
	for _, c := range []struct {
		name, caller, scope string
		want                fsmpb.Outcome
	}{
		{"process to its agent", writerID, agentScope, ok},
		{"process to a sibling", writerID, researScope, no},
		{"main to a process", mainID, researScope, ok},
		{"agent to the tenant", mainID, tenantScope, no},
		{"provisioner to the tenant", provID, tenantScope, ok},
		{"another agent", otherID, agentScope, no},
		{"operator", operID, tenantScope, no},
		{"auditor", audID, tenantScope, no},
	} {
		t.Run(c.name, func(t *testing.T) {
			b.T = t
			b.One(c.caller, put("w/"+c.name[:4], c.scope, "v"), c.want)
		})
	}
}

func TestProvisionedRecordsStay(t *testing.T) {
	b := newCluster(t)
	b.One(provID, put("k", agentScope, "theirs"), ok)
	b.One(mainID, put("k", agentScope, "mine"), no)
	b.One(mainID, del("k", agentScope), no)
	b.One(mainID, destroy("k", agentScope, 0), no)
	b.One(provID, del("k", agentScope), ok)
	b.One(mainID, undel("k", agentScope), no)
	b.One(provID, undel("k", agentScope), ok)
	b.One(provID, destroy("k", agentScope, 0), ok)
	if v := b.One(mainID, put("k", agentScope, "mine"), ok).GetWritten().GetVersion(); v != 2 {
		t.Fatalf("version %d after a destroy, want 2: numbers never start again", v)
	}
}

func TestDestroyOfTheAgentsScopeIsMains(t *testing.T) {
	b := newCluster(t)
	b.One(writerID, put("k", agentScope, "v"), ok)
	b.One(writerID, destroy("k", agentScope, 0), no)
	b.One(mainID, destroy("k", agentScope, 0), ok)
}

func TestVersionsAndCompareAndSet(t *testing.T) {
	b := newCluster(t)
	cas := func(expected uint64, want fsmpb.Outcome) *fsmpb.Result {
		t.Helper()
		a := put("k", agentScope, "v")
		a.GetPut().ExpectedVersion = &expected
		return b.One(mainID, a, want)
	}
	cas(1, clash)
	cas(0, ok)
	cas(0, clash)
	cas(1, ok)
	b.One(mainID, get("k", "", 1), ok)
	b.One(mainID, get("k", "", 3), none)
	b.One(mainID, destroy("k", agentScope, 1), ok)
	b.One(mainID, get("k", "", 1), none)
	b.One(mainID, destroy("k", agentScope, 1), wasGone)
	b.One(mainID, get("k", "", 0), ok)
	b.One(mainID, del("k", agentScope), ok)
	cas(2, clash)
	if v := cas(0, ok).GetWritten().GetVersion(); v != 3 {
		t.Fatalf("version %d, want 3", v)
	}
	for range 20 {
		b.One(mainID, put("k", agentScope, "v"), ok)
	}
	list := b.One(mainID, &fsmpb.Access{Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: "k"}}}, ok).GetVersionList()
	if n := len(list.GetVersions()); n != 10 || list.GetVersions()[9].GetVersion() != 23 {
		t.Fatalf("%d versions are kept, want the last 10", n)
	}
	b.One(mainID, get("k", "", 3), none)
}

func TestDeleteUndelete(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, undel("k", agentScope), none)
	b.One(mainID, del("k", agentScope), none)
	b.One(mainID, put("k", agentScope, "v"), ok)
	b.One(mainID, undel("k", agentScope), clash)
	b.One(mainID, del("k", agentScope), ok)
	b.One(mainID, get("k", "", 0), none)
	b.One(mainID, get("k", "", 1), none)
	b.One(mainID, undel("k", agentScope), ok)
	b.One(mainID, get("k", "", 0), ok)
	b.One(mainID, del("k", agentScope), ok)
	b.Now += 25 * int64(time.Hour)
	b.One(mainID, undel("k", agentScope), wasGone)
	sweep := &fsmpb.Access{Op: &fsmpb.Access_Sweep{Sweep: &fsmpb.Sweep{Limit: 100}}}
	if b.stored(fsm.TableExpiry) == 0 {
		t.Fatal("nothing to sweep")
	}
	b.One(nodeID, sweep, ok)
	if n := b.stored(fsm.TableValue); n != 0 {
		t.Fatalf("the sweep left %d values", n)
	}
	b.One(mainID, undel("k", agentScope), wasGone)
}

func TestRequestIDs(t *testing.T) {
	b := newCluster(t)
	id := []byte("0123456789abcdef")
	with := func(a *fsmpb.Access) *fsmpb.Access {
		a.RequestId = id
		return a
	}
	b.One(mainID, with(put("k", agentScope, "v")), ok)
	if v := b.One(mainID, with(put("k", agentScope, "v")), again).GetWritten().GetVersion(); v != 1 {
		t.Fatalf("replayed version %d", v)
	}
	b.One(mainID, with(put("k", agentScope, "other")), mismatch)
	b.One(mainID, with(put("k2", agentScope, "v")), mismatch)
	b.One(mainID, with(del("k", agentScope)), mismatch)
	b.One(writerID, with(put("k", agentScope, "v")), ok) // another caller's is its own
	b.One(mainID, del("k", agentScope), ok)
	b.One(mainID, with(put("k", agentScope, "v")), again) // also past a delete
	stale := b.Access(mainID, with(put("k", agentScope, "v")))
	b.Now += int64((3) * fsm.RetryWindow)
	b.Want(b.Do(stale)[0], fsmpb.Outcome_OUTCOME_STALE)
	b.One(mainID, with(put("k", agentScope, "v")), ok) // a new life of the id after the window
}

func TestExpiryAndBlocks(t *testing.T) {
	b := newCluster(t)
	a := b.Access(mainID, get("k", "", 0))
	a.Expires = b.Now
	b.Want(b.Do(a)[0], fsmpb.Outcome_OUTCOME_EXPIRED)
	block := func(s string, want fsmpb.Outcome) {
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: s}}}, want)
	}
	for _, subject := range []string{mainID, "agent/acme/bot", "agent/acme"} {
		b.One(mainID, get("k", "", 0), none)
		block(subject, ok)
		b.One(mainID, get("k", "", 0), fsmpb.Outcome_OUTCOME_BLOCKED)
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Unblock{Unblock: &fsmpb.Unblock{Subject: subject}}}, ok)
	}
	block("agent", fsmpb.Outcome_OUTCOME_INVALID)
	block(nodeID, fsmpb.Outcome_OUTCOME_INVALID)
	block(operID, fsmpb.Outcome_OUTCOME_INVALID)
}

// TestJWTSVIDs: whether a JWT-SVID counts is the cluster's state, and never for
// others than agents.
func TestJWTSVIDs(t *testing.T) {
	b := newCluster(t)
	try := func(id string, op *fsmpb.Access, want fsmpb.Outcome) {
		t.Helper()
		a := b.Access(id, op)
		a.Svid, a.TokenDigest = fsmpb.SVIDKind_SVID_KIND_JWT, make([]byte, 32)
		b.Want(b.Do(a)[0], want)
	}
	set := func(value string) {
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "jwt_svid", Value: value}}}, ok)
	}
	try(mainID, get("k", "", 0), no)
	set("true")
	try(mainID, get("k", "", 0), none)
	try(operID, &fsmpb.Access{Op: &fsmpb.Access_SettingsGet{SettingsGet: &fsmpb.SettingsGet{}}}, no)
	try(nodeID, &fsmpb.Access{Op: &fsmpb.Access_MemberLeave{MemberLeave: &fsmpb.MemberLeave{}}}, no)
	set("false")
	try(mainID, get("k", "", 0), no)

	a := b.Access(mainID, get("k", "", 0))
	if a.Svid = fsmpb.SVIDKind_SVID_KIND_JWT; b.State().Validate(a) == nil {
		t.Error("a JWT-SVID without its digest is valid")
	}
	if a.Svid, a.TokenDigest = fsmpb.SVIDKind_SVID_KIND_X509, make([]byte, 32); b.State().Validate(a) == nil {
		t.Error("an X.509-SVID with a token's digest is valid")
	}
}

func TestQuota(t *testing.T) {
	b := newCluster(t)
	set := func(name, value string) {
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: name, Value: value}}}, ok)
	}
	set("agent_secrets_max", "2")
	b.One(mainID, put("a", agentScope, "v"), ok)
	b.One(mainID, put("b", agentScope, "v"), ok)
	b.One(mainID, put("c", agentScope, "v"), fsmpb.Outcome_OUTCOME_QUOTA)
	b.One(mainID, put("a", agentScope, "v2"), ok)
	b.One(otherID, put("c", "spiffe://hexr.cloud/agent/acme/other/*", "v"), ok)
	b.One(mainID, destroy("a", agentScope, 0), ok)
	b.One(mainID, put("c", agentScope, "v"), ok)
	b.One(provID, put("key", agentScope, "v"), ok) // an agent can't keep a provisioner out
	b.One(mainID, put("c", agentScope, "v2"), ok)
	set("tenant_secrets_max", "4")
	b.One(provID, put("more", agentScope, "v"), fsmpb.Outcome_OUTCOME_QUOTA)
}

// TestAllOverdue: an operator finds overdue secrets without knowing their scopes, and nobody else may ask for that.
func TestAllOverdue(t *testing.T) {
	b := newCluster(t)
	const many = 70 // more than a page of the directory
	for i := range many {
		a := put("k", fmt.Sprintf("spiffe://hexr.cloud/agent/acme/bot/p%d", i), "v")
		a.GetPut().Rotation = new(int64(time.Hour))
		b.One(mainID, a, ok)
	}
	b.Now += int64(2 * time.Hour)
	b.One(nodeID, sweep(), ok)
	b.One(mainID, put("k", "spiffe://hexr.cloud/agent/acme/bot/p0", "new"), ok)
	b.One(mainID, del("k", "spiffe://hexr.cloud/agent/acme/bot/p1"), ok)
	all := func() *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_List{List: &fsmpb.List{AllOverdue: true}}}
	}
	b.One(operID, all(), ok)
	b.One(provID, all(), no)
	b.One(mainID, all(), no)
	var scopes []string
	for q := (fsm.ListQuery{AllOverdue: true, Limit: 9}); ; {
		page := b.list(q)
		for _, s := range page.Secrets {
			scopes = append(scopes, s.GetScope())
		}
		if q.After = page.Next; q.After == "" {
			break
		}
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(scopes))); len(scopes) != many-2 || len(distinct) != many-2 {
		t.Errorf("overdue are %v", scopes)
	}
}

// TestReleasedValuesAreBounded: however many large values the gets of one entry ask for, the leader has 64 MiB of them in
// memory. A small one still comes.
func TestReleasedValuesAreBounded(t *testing.T) {
	b := newCluster(t)
	b.Set("value_max_bytes", "1048576")
	large := put("large", agentScope, "v")
	large.GetPut().Size = 1<<20 - 1
	b.One(mainID, large, ok)
	b.One(mainID, put("small", agentScope, "v"), ok)
	var gets []*fsmpb.Access
	for range 100 {
		gets = append(gets, b.Access(mainID, get("large", "", 0)))
	}
	shown := uint64(0)
	results := b.Do(append(gets, b.Access(mainID, get("small", "", 0)))...)
	for _, r := range results {
		b.Want(r, ok)
		if s := r.GetSecret(); len(s.GetSealed()) > 0 {
			shown += s.GetSize()
		}
	}
	if shown == 0 || shown > 64<<20 || len(results[100].GetSecret().GetSealed()) == 0 {
		t.Errorf("the results show %d MiB of values", shown>>20)
	}
}
