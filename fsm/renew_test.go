package fsm_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func renewBegin(scope string, version uint64) *fsmpb.Access {
	a := use("k", "", "")
	a.Op = &fsmpb.Access_RenewBegin{RenewBegin: &fsmpb.RenewBegin{Path: "k", Scope: scope, Version: version, Broker: brokerID}}
	return a
}

func renewCommit(scope string, generation uint64, grant string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RenewCommit{RenewCommit: &fsmpb.RenewCommit{
		Path: "k", Scope: scope, Generation: generation, Sealed: []byte("sealed " + grant), Size: uint64(len(grant)),
	}}}
}

func blockOf(subject string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: subject}}}
}

// grantCluster has the grant k, which expires after an hour and is due for rotation after half of that.
func grantCluster(t *testing.T) bench {
	b, a := levelOne(t), putAs(oauthGrant, exchanged(refreshToken))
	a.GetPut().Labels, a.GetPut().Ttl, a.GetPut().Rotation = map[string]string{"a": "b"}, int64(time.Hour), proto.Int64(int64(30*time.Minute))
	b.One(provID, a, ok)
	return b
}

func TestRenewalChangesOnlyTheValue(t *testing.T) {
	b := grantCluster(t)
	want, index := b.One(mainID, use("k", "api.example", "/"), ok).GetSecret(), b.Index
	b.One(mainID, renewBegin(agentScope, 1), ok)
	b.wantRow(audit.OpRotateBegin, "via acme/b1 renewal, generation 1")
	first := b.Access(brokerID, renewCommit(agentScope, 1, "new"))
	b.All(ok, first)
	b.wantRow(audit.OpRotateCommit, "renewal, generation 1")
	b.All(again, first)

	got := b.One(mainID, use("k", "api.example", "/"), ok).GetSecret()
	want.Version, want.Sealed, want.Size = 2, []byte("sealed new"), 3
	want.Digest, want.RequestId, want.CreatedAt = got.GetDigest(), got.GetRequestId(), got.GetCreatedAt()
	if !proto.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	b.One(mainID, get("k", "", 1), none)
	b.One(mainID, get("k", "", 2), brokered)
	b.Now += int64(time.Hour)
	b.One(nodeID, sweep(), ok)
	if changes := b.Changes(index, agentScope); !slices.Equal(changes, []fsmpb.Change_Kind{fsmpb.Change_KIND_ROTATE, fsmpb.Change_KIND_OVERDUE, fsmpb.Change_KIND_DESTROY}) {
		t.Errorf("watchers see %v", changes)
	}
}

func TestWhoRenews(t *testing.T) {
	const foreignBroker = "spiffe://hexr.cloud/hexr/broker/evil/b1"
	b, abroad := grantCluster(t), renewBegin(agentScope, 1)
	abroad.GetRenewBegin().Broker = foreignBroker
	b.One(mainID, abroad, no)
	b.One(otherID, renewBegin(agentScope, 1), none)
	b.One(mainID, renewBegin(tenantScope, 1), clash) // the broker read another secret with the same version number
	b.One(operID, blockOf(writerID), ok)
	b.One(writerID, renewBegin(agentScope, 1), blocked)
	b.One(brokerID, renewCommit(agentScope, 0, "v"), clash)
	b.One(mainID, renewBegin(agentScope, 1), ok)
	for caller, want := range map[string]fsmpb.Outcome{mainID: no, provID: no, foreignBroker: no, brokerID + "2": clash} {
		b.One(caller, renewCommit(agentScope, 1, "v"), want)
	}
	b.One(provID, putAs(privateKey, exchanged(githubApp)), ok)
	b.One(mainID, renewBegin(agentScope, 2), wrong)
}

func TestWhatStopsARenewal(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(bench)
		want      fsmpb.Outcome
	}{
		"quotas":            {func(b bench) { b.Set("tenant_bytes_max", "1024"); b.Set("value_max_bytes", "1") }, ok},
		"a blocked agent":   {func(b bench) { b.One(operID, blockOf("agent/acme"), ok) }, ok},
		"a deletion":        {func(b bench) { b.One(provID, del("k", agentScope), ok) }, ok},
		"an expired lease":  {func(b bench) { b.Now += int64(time.Minute) }, ok},
		"a takeover":        {func(b bench) { b.Now += int64(time.Minute); b.One(mainID, renewBegin(agentScope, 1), ok) }, clash},
		"a put":             {func(b bench) { b.One(provID, putAs(oauthGrant, nil), ok) }, clash},
		"a destroy":         {func(b bench) { b.One(provID, destroyKeepingBinding(), ok) }, clash},
		"an expired secret": {func(b bench) { b.Now += int64(time.Hour) }, none},
		"a blocked broker":  {func(b bench) { b.One(operID, blockOf(brokerID), ok) }, blocked},
	} {
		t.Run(name, func(t *testing.T) {
			b := grantCluster(t)
			b.One(mainID, renewBegin(agentScope, 1), ok)
			c.meanwhile(b)
			b.One(brokerID, renewCommit(agentScope, 1, strings.Repeat("g", 2000)), c.want)
		})
	}
}

// TestRenewalDoesNotBringBackADestroyedGrant: an earlier version keeps the record and its lease, so the broker still holds that
// lease when it commits.
func TestRenewalDoesNotBringBackADestroyedGrant(t *testing.T) {
	b := grantCluster(t)
	b.One(provID, putAs(oauthGrant, nil), ok)
	b.One(mainID, renewBegin(agentScope, 2), ok)
	b.One(provID, destroy("k", agentScope, 2), ok)
	if r := b.One(brokerID, renewCommit(agentScope, 1, "new"), none); r.GetReason() != fsmpb.Reason_REASON_CURRENT_GONE {
		t.Errorf("the broker gets the reason %v", r.GetReason())
	}
	b.One(mainID, use("k", "api.example", "/"), none)
}

// TestExchangeSecretsStayBound runs random writes and renewals. Agents never read a private key or a grant, and brokers get one only with
// its exchange. No version is leased twice within a minute, or after it was renewed.
func TestExchangeSecretsStayBound(t *testing.T) {
	type version struct {
		scope  string
		number uint64
	}
	kinds := map[string]fsmpb.Exchange_Kind{"sealed " + oauthGrant.String(): refreshToken, "sealed " + privateKey.String(): githubApp}
	rapid.Check(t, func(rt *rapid.T) {
		b := levelOne(t)
		do := func(caller string, a *fsmpb.Access) *fsmpb.Result { return b.Do(b.Access(caller, a))[0] }
		scope := func() string { return rapid.SampledFrom([]string{agentScope, tenantScope}).Draw(rt, "scope") }
		read, leasedAt, renewed := []version{{agentScope, 1}}, map[version]int64{}, map[version]bool{}
		leases := []*fsmpb.RotationState{{Scope: agentScope}}
		lease := func() *fsmpb.RotationState {
			return leases[len(leases)-rapid.IntRange(1, len(leases)).Draw(rt, "lease")]
		}
		b.One(provID, putAs(oauthGrant, exchanged(refreshToken)), ok)
		rt.Repeat(map[string]func(*rapid.T){
			"put": func(*rapid.T) {
				c := rapid.SampledFrom(fits).Draw(rt, "binding")
				a := putAs(c.forms[0], c.binding)
				a.GetPut().Scope = scope()
				b.One(provID, a, ok)
			},
			"stage": func(*rapid.T) {
				if l := do(provID, begin("k", scope(), time.Minute)).GetRotation(); l != nil {
					form := rapid.SampledFrom(forms).Draw(rt, "form")
					if do(mainID, get("k", l.GetScope(), 0)).GetOutcome() == ok {
						form = other // a plain secret may hold anything
					}
					l.Pending = do(provID, stageAs(form, l.GetScope(), l.GetGeneration())).GetRotation().GetPending()
					leases = append(leases, l)
				}
			},
			"commit": func(*rapid.T) {
				l := lease()
				do(provID, commit("k", l.GetScope(), l.GetGeneration(), max(1, l.GetPending())))
			},
			"remove": func(*rapid.T) {
				s := scope()
				do(provID, rapid.SampledFrom([]*fsmpb.Access{del("k", s), undel("k", s), destroy("k", s, 0), destroy("k", s, read[0].number), destroyKeepingBinding()}).Draw(rt, "how"))
			},
			"wait": func(*rapid.T) {
				b.Now += int64(40 * time.Second)
				do(nodeID, sweep())
			},
			"lease": func(*rapid.T) {
				v := rapid.SampledFrom(read).Draw(rt, "version")
				if l := do(mainID, renewBegin(v.scope, v.number)).GetRotation(); l != nil {
					if renewed[v] || b.Now-leasedAt[v] < int64(time.Minute) || v != read[0] {
						rt.Fatalf("the refresh token of %v is sent again, or is not current", v)
					}
					leases, leasedAt[v] = append(leases, l), b.Now
				}
			},
			"renew": func(*rapid.T) {
				if l := lease(); do(brokerID, renewCommit(l.GetScope(), l.GetGeneration(), oauthGrant.String())).GetOutcome() == ok {
					renewed[version{l.GetScope(), l.GetCurrent()}] = true
				}
			},
			"": func(*rapid.T) {
				for _, a := range []*fsmpb.Access{use("k", "api.example", "/"), connect("app")} {
					s := do(mainID, a).GetSecret()
					if kind := kinds[string(s.GetSealed())]; kind != 0 && kind != s.GetBinding().GetExchange().GetKind() {
						rt.Fatalf("a broker gets %v", s)
					}
					if s.GetVersion() != 0 {
						read = slices.Compact(slices.Insert(read, 0, version{s.GetScope(), s.GetVersion()}))
					}
				}
				for _, v := range append(read, version{}) {
					if s := do(mainID, get("k", v.scope, v.number)).GetSecret(); kinds[string(s.GetSealed())] != 0 {
						rt.Fatalf("the agent reads %v", s)
					}
				}
			},
		})
	})
}
