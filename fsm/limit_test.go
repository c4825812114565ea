package fsm_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

const tableCount fsm.Table = 'N'

func setLimit(scope string, op *fsmpb.SetLimit) *fsmpb.Access {
	op.Path, op.Scope = "k", scope
	return &fsmpb.Access{Op: &fsmpb.Access_SetLimit{SetLimit: op}}
}

func capAt(scope string, requests uint64, per string) *fsmpb.Access {
	return setLimit(scope, &fsmpb.SetLimit{Requests: &requests, Per: per})
}

// cappedCluster has the key k with a cap of 2. Its clock is at noon on a Wednesday.
func cappedCluster(t *testing.T, scope, per string) bench {
	b := newCluster(t)
	b.Now = time.Date(2040, 2, 15, 12, 0, 0, 0, time.UTC).UnixNano()
	b.Do(b.Access(nodeID, sweep()))
	b.One(operID, raise(3, 1), ok)
	b.One(provID, bind("k", scope, "key", toHosts("a")), ok)
	b.One(provID, capAt(scope, 2, per), ok)
	return b
}

func (b bench) uses(agent string, want ...fsmpb.Outcome) {
	b.T.Helper()
	for _, outcome := range want {
		b.One(agent, use("k", "a.example", "/"), outcome)
	}
}

func (b bench) countsFor(caller string) *fsmpb.Counts {
	return b.One(caller, &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: "k", Scope: tenantScope}}}, ok).GetSecret().GetCounts()
}

func TestCapCountsForEachAgent(t *testing.T) {
	b := cappedCluster(t, tenantScope, "day")
	b.One(mainID, use("k", "b.example", "/"), unbound)
	inOneEntry := b.Do(b.Access(mainID, use("k", "a.example", "/")), b.Access(researID, use("k", "a.example", "/")), b.Access(writerID, use("k", "a.example", "/")))
	b.Want(inOneEntry[1], ok)
	b.Want(inOneEntry[2], full)
	if row := b.Machine.(*fsmtest.Model).Last; !strings.HasSuffix(row.Detail, "a.example:443, limit 2/day") || inOneEntry[2].GetSecret().GetSealed() != nil {
		t.Errorf("the refusal is %v, with the detail %q", inOneEntry[2], row.Detail)
	}
	b.uses(otherID, ok, ok, full)
	b.One(provID, capAt(tenantScope, 3, "day"), ok)
	b.uses(mainID, ok, full)
	b.One(provID, capAt(tenantScope, 0, ""), ok)
	b.uses(mainID, ok)
	b.One(mainID, use("k", "b.example", "/"), unbound)
	b.One(mainID, get("k", "", 0), brokered)
}

func TestCapWindows(t *testing.T) {
	for per, want := range map[string]string{
		"second": "02-15 12:00:01", "minute": "02-15 12:01:00", "hour": "02-15 13:00:00", "day": "02-16 00:00:00", "week": "02-20 00:00:00", "month": "03-01 00:00:00",
	} {
		b := cappedCluster(t, tenantScope, per)
		b.uses(mainID, ok, ok)
		end := b.countsFor(mainID).GetEndsAt()
		if got := time.Unix(0, end).UTC().Format(time.DateTime); got != "2040-"+want {
			t.Errorf("the %s ends at %s, want %s", per, got, want)
		}
		moveTo := func(now int64) {
			b.Now = now
			b.Do(b.Access(nodeID, sweep()))
		}
		moveTo(end - int64(100*time.Millisecond))
		b.uses(mainID, full)
		moveTo(end)
		b.uses(mainID, ok, ok, full)
		moveTo(end + int64(32*24*time.Hour))
		if b.largest()[tableCount] != 0 {
			t.Errorf("the counts of an ended %s remain", per)
		}
	}
}

func TestAgentCannotEscapeItsCap(t *testing.T) {
	b := cappedCluster(t, agentScope, "day")
	b.One(provID, put("k", agentScope, "second"), ok)
	b.uses(mainID, ok, ok)
	for _, a := range []*fsmpb.Access{
		capAt(agentScope, 0, ""), put("k", agentScope, "own"), bind("k", researScope, "own", toHosts("a")),
		del("k", agentScope), destroy("k", agentScope, 0), rollback(1), begin("k", agentScope, time.Minute),
	} {
		b.One(mainID, a, no)
	}
	b.One(researID, put("k", researScope, "own"), shadow)
	b.One("spiffe://"+td+"/hexr/provisioner/evil/ci", capAt(agentScope, 0, ""), no)
	b.One(operID, capAt(agentScope, 0, ""), no)
	named := use("k", "a.example", "/")
	named.GetUse().Scope = agentScope
	b.One(researID, named, full)
}

func TestCapSurvivesChangesOfTheKey(t *testing.T) {
	b := cappedCluster(t, agentScope, "day")
	b.uses(mainID, ok, ok)
	likeVault := destroy("k", agentScope, 0)
	likeVault.GetDestroy().KeepBinding = true
	for _, change := range [][]*fsmpb.Access{
		{begin("k", agentScope, time.Minute), stage("k", agentScope, 1, "v"), commit("k", agentScope, 1, 2)},
		{put("k", agentScope, "v")},
		{bind("k", agentScope, "v", toHosts("a", "b"))},
		{rollback(0)},
		{del("k", agentScope), undel("k", agentScope)},
		{del("k", agentScope), put("k", agentScope, "v")},
		{likeVault, put("k", agentScope, "v")},
	} {
		for _, a := range change {
			b.One(provID, a, ok)
		}
		b.uses(mainID, full)
	}
	b.One(provID, bind("k", agentScope, "v", &fsmpb.Binding{}), wrong)
	b.One(provID, destroy("k", agentScope, 0), ok)
	b.One(provID, bind("k", agentScope, "v", toHosts("a")), ok)
	b.uses(mainID, ok, ok, ok)
}

func TestNarrowerCopiesInheritALimit(t *testing.T) {
	b := cappedCluster(t, tenantScope, "day")
	b.One(provID, put("k", researScope, "v"), ok)
	b.uses(researID, ok, ok, full)
	b.One(provID, bind("k", agentScope, "v", toHosts("a")), ok)
	b.uses(mainID, full)
	b.One(provID, capAt(agentScope, 0, ""), ok)
	b.One(provID, put("k", agentScope, "v"), ok) // only the first put inherits
	b.uses(mainID, ok)
}

func TestCopiesShareAnAgentsCount(t *testing.T) {
	b := cappedCluster(t, tenantScope, "day")
	b.uses(mainID, ok)
	b.One(provID, put("k", agentScope, "v"), ok)
	b.uses(mainID, ok, full)
	ofTenant := use("k", "a.example", "/")
	ofTenant.GetUse().Scope = tenantScope
	b.One(mainID, ofTenant, full)
	b.One(provID, capAt(agentScope, 3, "day"), ok)
	b.uses(mainID, ok, full)
	b.uses(otherID, ok, ok, full)

	own := b.One(provID, &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: "k", Scope: agentScope}}}, ok)
	if got := own.GetSecret().GetCounts().GetAgents(); len(got) != 1 || !proto.Equal(got[0], &fsmpb.Count{Agent: "bot", Requests: 3}) {
		t.Errorf("the agent's copy shows %v", got)
	}
}

func TestCountsShowTheBusiestAgents(t *testing.T) {
	b := cappedCluster(t, tenantScope, "day")
	for i := range 50 {
		b.uses(fmt.Sprintf("spiffe://%s/agent/acme/%063d/main", td, i), ok)
	}
	b.uses(otherID, ok)
	b.uses(mainID, ok, ok, full)
	if all := b.countsFor(provID).GetAgents(); len(all) != 20 || !proto.Equal(all[0], &fsmpb.Count{Agent: "bot", Requests: 2}) {
		t.Errorf("a provisioner sees %v", all)
	}
	if own := b.countsFor(otherID).GetAgents(); len(own) != 1 || !proto.Equal(own[0], &fsmpb.Count{Agent: "other", Requests: 1}) {
		t.Errorf("an agent sees %v", own)
	}
	if size := b.largest()[tableCount]; size > designedBounds(t)[tableCount] {
		t.Errorf("a row of counts has %d bytes", size)
	}
}

func TestReadOnlyKey(t *testing.T) {
	b := cappedCluster(t, agentScope, "day")
	forge := &fsmpb.Binding{Service: "forge", Targets: []*fsmpb.Target{
		{Host: "a.example", Prefix: "/rest", Place: fsmpb.Target_PLACE_BEARER}, {Host: "a.example", Place: fsmpb.Target_PLACE_BASIC, Name: "git"},
	}}
	readOnly := &fsmpb.SetLimit{Requests: new(uint64), ReadOnly: new(true), Presets: []*fsmpb.Binding{forge}}
	b.One(provID, setLimit(agentScope, readOnly), wrong)
	b.One(provID, bind("k", agentScope, "v", &fsmpb.Binding{Targets: forge.GetTargets()}), ok) // as for a self-hosted server
	b.One(provID, setLimit(agentScope, readOnly), ok)
	for want, requests := range map[fsmpb.Outcome][]string{
		ok: {"GET /rest/x", "HEAD /o/r", "POST /o/r/git-upload-pack", "POST /o/.github.git/git-upload-pack", "POST /o/group/r.git/git-upload-pack"},
		no: {
			"DELETE /rest/x", "POST /rest/graphql", "POST /o/r.git/git-receive-pack", "PUT /o/r.git/git-upload-pack", "POST /git-upload-pack",
			"POST /rest/r.git/git-upload-pack", "POST /api/v4/r.git/git-upload-pack", "POST /o/r/create/git-upload-pack",
			"POST /o/r/-/create/x.git/git-upload-pack", "POST /o/../rest/x.git/git-upload-pack", "POST //rest/x.git/git-upload-pack",
			"POST /o/r.git/git-receive-pack;.git/git-upload-pack", "POST /o/r.git%2Fgit-receive-pack%3F/git-upload-pack",
		},
	} {
		for _, request := range requests {
			method, path, _ := strings.Cut(request, " ")
			a := use("k", "a.example", path)
			a.GetUse().Method = method
			if got := b.Do(b.Access(mainID, a))[0].GetOutcome(); got != want {
				t.Errorf("%s: %s, want %s", request, got, want)
			}
		}
	}
	if b.largest()[tableCount] != 0 {
		t.Error("uses without a cap were counted")
	}
}
