package fsm_test

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func copyCluster(t testing.TB) bench {
	b := newCluster(t)
	b.One(operID, raise(4, 1), ok)
	return b
}

// prepareCopy and copyOf are the two accesses that copy k from the agent's scope.
func prepareCopy(path, scope string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: "k", Scope: agentScope, CopyPath: path, CopyScope: scope}}}
}

func copyOf(version uint64, path, scope string) *fsmpb.Access {
	op := &fsmpb.Copy{Path: path, Scope: scope, SourcePath: "k", SourceScope: agentScope, SourceVersion: version}
	if version != 0 {
		op.Sealed = []byte("resealed")
	}
	return &fsmpb.Access{Op: &fsmpb.Access_Copy{Copy: op}}
}

func (b bench) described(path, scope string) *fsmpb.Secret {
	b.T.Helper()
	return b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: path, Scope: scope}}}, ok).GetSecret()
}

// refusesCopy checks that both accesses are refused for that reason, and release nothing.
func (b bench) refusesCopy(path, scope string, outcome fsmpb.Outcome, reason fsmpb.Reason) {
	b.T.Helper()
	before := b.Index
	for _, a := range []*fsmpb.Access{prepareCopy(path, scope), copyOf(0, path, scope), copyOf(1, path, scope)} {
		if r := b.One(operID, a, outcome); r.GetReason() != reason || r.GetValue() != nil {
			b.T.Errorf("got %v, want %v", r, reason)
		}
	}
	if changes := b.Changes(before, scope); len(changes) > 0 {
		b.T.Errorf("a refused copy made the changes %v", changes)
	}
}

func TestCopyKeepsTheVersionsMetadata(t *testing.T) {
	hidden := bind("k", agentScope, "key", toHosts("a"))
	hidden.GetPut().Binding.Lead = "sk-"
	for _, source := range []*fsmpb.Access{hidden, putAs(fsmpb.Form_FORM_OBJECT, nil), putAs(fsmpb.Form_FORM_PRIVATE_KEY, exchanged(fsmpb.Exchange_KIND_GITHUB_APP))} {
		b := copyCluster(t)
		source.GetPut().Labels, source.GetPut().Ttl, source.GetPut().Rotation = map[string]string{"a": "b"}, int64(time.Hour), proto.Int64(int64(time.Hour))
		b.One(provID, source, ok)
		if source == hidden {
			b.One(provID, capAt(agentScope, 2, "day"), ok)
		}
		b.Now += int64(time.Minute)
		before := b.Index
		b.All(ok, b.Access(operID, copyOf(1, "new", tenantScope)))
		want, got := b.described("k", agentScope), b.described("new", tenantScope)
		want.Path, want.Scope, want.CreatedAt, want.Counts = "new", tenantScope, got.GetCreatedAt(), got.GetCounts()
		if want.Rotation, want.RotationDue = 0, 0; !proto.Equal(got, want) {
			t.Errorf("got %v\nwant %v", got, want)
		}
		if changes := b.Changes(before, agentScope, tenantScope); !slices.Equal(changes, []fsmpb.Change_Kind{fsmpb.Change_KIND_PUT}) {
			t.Errorf("watches get %v", changes)
		}
		b.Now += int64(time.Hour)
		b.One(nodeID, sweep(), ok)
		b.One(mainID, get("new", "", 0), none)
	}
}

func TestCopyIsProvisionedIndependentAndAudited(t *testing.T) {
	b := copyCluster(t)
	b.One(mainID, put("k", agentScope, "one"), ok)
	if s := b.One(operID, prepareCopy("new", agentScope), ok).GetSecret(); string(s.GetSealed()) != "sealed one" {
		t.Errorf("it released %v", s)
	}
	b.wantRow(audit.OpDescribe, "for a copy to new in "+agentScope)
	b.One(operID, copyOf(1, "new", agentScope), ok)
	b.wantRow(audit.OpPut, "copy of version 1 of k in "+agentScope)
	b.One(mainID, put("new", agentScope, "mine"), no)
	b.One(mainID, destroy("k", agentScope, 0), ok)
	if s := b.One(mainID, get("new", "", 0), ok).GetSecret(); string(s.GetSealed()) != "resealed" {
		t.Errorf("the copy is %v", s)
	}
}

func TestOnlyOperatorsCopy(t *testing.T) {
	b := copyCluster(t)
	b.One(provID, bind("k", agentScope, "key", toHosts("a")), ok)
	b.One(operID, blockOf("spiffe://"+td+"/hexr/operator/eve"), ok)
	callers := map[string]fsmpb.Outcome{mainID: no, "spiffe://" + td + "/hexr/operator/eve": blocked}
	for _, id := range []string{"provisioner/acme/p", "auditor/a", "auditor/acme/a", "broker/acme/b", "node/n1", "scraper/s", "witness/w", "keysync/k", "backup/b"} {
		callers["spiffe://"+td+"/hexr/"+id] = no
	}
	for caller, outcome := range callers {
		if _, err := b.State().Caller(caller); err != nil {
			t.Fatalf("%s: %v", caller, err)
		}
		if r := b.One(caller, prepareCopy("new", agentScope), outcome); r.GetValue() != nil {
			t.Errorf("%s got %v", caller, r)
		}
		b.One(caller, copyOf(1, "new", agentScope), outcome)
		b.wantRow(audit.OpPut, "copy of version 1 of k in "+agentScope)
	}
	b.refusesCopy("k", "spiffe://"+td+"/agent/other/*", no, fsmpb.Reason_REASON_COPY_ACROSS_TENANTS)
	b.wantRow(audit.OpPut, "copy of a secret of another tenant")
}

func TestCopyNeedsLevel4(t *testing.T) {
	b := newCluster(t)
	b.One(operID, raise(3, 1), ok)
	for _, a := range []*fsmpb.Access{prepareCopy("new", agentScope), copyOf(1, "new", agentScope)} {
		if b.State().Validate(b.Access(operID, a)) == nil || fsm.LevelOf(a) != 4 {
			t.Errorf("level 3 takes %v", a)
		}
	}
}

func TestCopyRefusesSources(t *testing.T) {
	plain := func() *fsmpb.Access { return put("k", agentScope, "value") }
	canary, expired := plain(), plain()
	canary.GetPut().Canary, expired.GetPut().Ttl = fsmpb.Canary_CANARY_BLOCK, int64(time.Second)
	for name, c := range map[string]struct {
		steps   []*fsmpb.Access
		outcome fsmpb.Outcome
		reason  fsmpb.Reason
	}{
		"the tenant's": {[]*fsmpb.Access{put("k", tenantScope, "v")}, none, fsmpb.Reason_REASON_NO_SOURCE},
		"deleted":      {[]*fsmpb.Access{plain(), del("k", agentScope)}, none, fsmpb.Reason_REASON_NO_SOURCE},
		"destroyed":    {[]*fsmpb.Access{plain(), plain(), destroy("k", agentScope, 2)}, none, fsmpb.Reason_REASON_NO_SOURCE},
		"expired":      {[]*fsmpb.Access{expired}, none, fsmpb.Reason_REASON_NO_SOURCE},
		"canary":       {[]*fsmpb.Access{canary}, wrong, fsmpb.Reason_REASON_COPY_OF_CANARY},
		"cloud role":   {[]*fsmpb.Access{putRole("k", agentScope, awsRole("sts"))}, wrong, fsmpb.Reason_REASON_COPY_OF_ROLE},
		"grant":        {[]*fsmpb.Access{putAs(oauthGrant, exchanged(refreshToken)), setClientSecret("s")}, wrong, fsmpb.Reason_REASON_COPY_OF_GRANT},
	} {
		t.Run(name, func(t *testing.T) {
			b := copyCluster(t)
			for _, a := range c.steps {
				b.One(provID, a, ok)
			}
			b.Now += int64(time.Minute)
			b.refusesCopy("new", agentScope, c.outcome, c.reason)
			if st := b.State(); st.CanaryReads != 0 || len(st.Blocked.GetSubjects()) > 0 {
				t.Error("the copy tripped a canary")
			}
		})
	}
}

func TestCopyOnlyCreates(t *testing.T) {
	b := copyCluster(t)
	b.One(provID, put("k", agentScope, "value"), ok)
	for _, a := range []*fsmpb.Access{bind("new", tenantScope, "key", toHosts("a")), del("new", tenantScope), destroy("new", tenantScope, 1)} {
		b.One(provID, a, ok)
		b.refusesCopy("new", tenantScope, clash, fsmpb.Reason_REASON_DESTINATION_EXISTS)
		b.refusesCopy("new", researScope, shadow, fsmpb.Reason_REASON_SHADOWS_HIDDEN)
	}
	b.refusesCopy("k", agentScope, clash, fsmpb.Reason_REASON_DESTINATION_EXISTS)
	b.One(provID, destroy("new", tenantScope, 0), ok)
	b.One(provID, bind("new", agentScope, "key", toHosts("a")), ok)
	if w := b.One(operID, copyOf(1, "new", tenantScope), ok).GetWritten(); w.GetVersion() != 2 || w.GetBinding() != nil {
		t.Errorf("the copy is %v", w)
	}
	b.One(mainID, get("new", "", 0), brokered) // the narrower key still wins
}

func TestCopyOfASourceThatChanges(t *testing.T) {
	b := copyCluster(t)
	b.One(provID, put("k", agentScope, "readable"), ok)
	b.One(provID, bind("k", agentScope, "key", toHosts("a")), ok)
	for _, version := range []uint64{0, 1} {
		if r := b.One(operID, copyOf(version, "new", agentScope), clash); r.GetReason() != fsmpb.Reason_REASON_CHANGED_MEANWHILE {
			t.Error(r)
		}
	}
	b.One(provID, begin("k", agentScope, time.Minute), ok)
	b.One(provID, stage("k", agentScope, 1, "pending"), ok)
	if s := b.One(operID, prepareCopy("new", agentScope), ok).GetSecret(); string(s.GetSealed()) != "sealed key" {
		t.Errorf("during a rotation, it released %v", s)
	}
	b.One(operID, copyOf(2, "new", agentScope), ok)
	b.One(provID, commit("k", agentScope, 1, 3), ok)
	b.One(operID, copyOf(2, "late", agentScope), clash)
}

func TestCopyAndLimits(t *testing.T) {
	b := cappedCluster(t, agentScope, "day")
	b.One(operID, raise(4, 1), ok)
	b.uses(mainID, ok, ok, full)
	b.One(operID, copyOf(1, "k", researScope), ok)
	b.uses(researID, full) // the same agent and path
	b.One(operID, copyOf(1, "k", tenantScope), ok)
	b.uses(otherID, ok, ok, full)

	b.One(provID, capAt(agentScope, 0, ""), ok)
	if w := b.One(operID, copyOf(1, "k", "spiffe://"+td+"/agent/acme/new/*"), ok).GetWritten(); w.GetLimit().GetRequests() != 2 {
		t.Errorf("the copy escapes the cap of the tenant's key: %v", w)
	}
}

func TestCopyAndQuotas(t *testing.T) {
	b := copyCluster(t)
	b.One(mainID, put("k", agentScope, string(make([]byte, 2000))), ok)
	b.Set("agent_secrets_max", "1") // it does not bind provisioned secrets
	b.Set("tenant_secrets_max", "2")
	b.One(operID, copyOf(1, "second", agentScope), ok)
	b.refusesCopy("third", agentScope, full, 0)
	b.Set("tenant_secrets_max", "3")
	b.Set("tenant_bytes_max", "5999")
	b.refusesCopy("third", agentScope, full, 0)
	b.Set("tenant_bytes_max", "6000")
	b.Set("value_max_bytes", "1999")
	b.refusesCopy("third", agentScope, wrong, fsmpb.Reason_REASON_COPY_TOO_LARGE)
	b.Set("value_max_bytes", "2000")
	b.One(operID, copyOf(1, "third", agentScope), ok)
}
