package fsm_test

import (
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func levelTwo(t testing.TB) bench {
	b := newCluster(t)
	b.One(operID, raise(2, 1), ok)
	return b
}

func rollback(version uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Rollback{Rollback: &fsmpb.Rollback{Path: "k", Scope: agentScope, Version: version}}}
}

func TestRollbackRestoresTheWholeVersion(t *testing.T) {
	b, first := levelTwo(t), putAs(fsmpb.Form_FORM_OBJECT, nil)
	first.GetPut().Labels, first.GetPut().Ttl = map[string]string{"a": "b"}, int64(time.Hour)
	b.Set("versions_kept", "2") // the copy prunes its source
	b.One(mainID, first, ok)
	b.One(mainID, rollback(0), none)
	want := b.One(mainID, get("k", "", 0), ok).GetSecret()
	b.One(mainID, put("k", agentScope, "wrong"), ok)
	b.Now += int64(time.Minute)
	undo := b.Access(mainID, rollback(0))
	b.All(ok, undo)
	b.All(again, undo)
	got := b.One(mainID, get("k", "", 0), ok).GetSecret()
	if want.Version, want.CreatedAt = 3, got.GetCreatedAt(); !proto.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	b.One(mainID, rollback(2), ok)
	b.Now += int64(time.Hour)
	b.One(mainID, rollback(3), wasGone)
}

func TestRollbackUndoesARotation(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Hour} {
		b, first := levelTwo(t), bind("k", agentScope, "real", bound("api.example", ""))
		first.GetPut().Ttl = int64(ttl)
		b.One(provID, first, ok)
		want := b.One(mainID, use("k", "api.example", "/"), ok).GetSecret().GetExpiresAt()
		for _, a := range []*fsmpb.Access{begin("k", agentScope, time.Minute), stage("k", agentScope, 1, "wrong"), commitWithGrace(time.Minute), rollback(0)} {
			b.One(provID, a, ok)
		}
		b.Now += int64(2 * time.Minute)
		b.One(nodeID, sweep(), ok)
		if got := b.One(mainID, use("k", "api.example", "/"), ok).GetSecret(); string(got.GetSealed()) != "sealed real" || got.GetExpiresAt() != want {
			t.Errorf("after the grace period: %v", got)
		}
	}
}

func TestRollbackNeedsThePutsRights(t *testing.T) {
	b, canary := levelTwo(t), put("k", agentScope, "decoy")
	canary.GetPut().Canary = fsmpb.Canary_CANARY_REFUSE
	b.One(provID, canary, ok)
	b.One(provID, put("k", agentScope, "wrong"), ok)
	for _, caller := range []string{mainID, otherID, foreign, operID, brokerID} {
		b.One(caller, rollback(0), no)
	}
	late := rollback(0)
	late.GetRollback().ExpectedVersion = proto.Uint64(1)
	b.One(provID, late, clash)
	b.One(provID, rollback(0), ok)
	b.wantRow(audit.OpPut, "rollback to version 1, canary")
	b.One(mainID, get("k", "", 0), fsmpb.Outcome_OUTCOME_CANARY)
	b.One(provID, del("k", agentScope), ok)
	b.One(provID, rollback(0), none)
}

func TestRollbackNeedsTheSameBinding(t *testing.T) {
	b, service := levelOne(t), bound("api.example", "")
	b.One(provID, bind("k", agentScope, "first", service), ok)
	b.One(provID, put("k", agentScope, "real"), ok)
	b.One(operID, raise(2, 1), ok)
	b.One(provID, rollback(1), no) // nothing says what its binding was
	for _, other := range []*fsmpb.Binding{bound("own.example", ""), {}} {
		b.One(provID, bind("k", agentScope, "dummy", other), ok)
		b.One(provID, rollback(2), no)
	}
	b.One(provID, bind("k", agentScope, "dummy", service), ok)
	b.One(provID, rollback(2), ok)
	if got := b.One(mainID, use("k", "api.example", "/"), ok).GetSecret().GetSealed(); string(got) != "sealed real" {
		t.Errorf("the broker gets %q", got)
	}
	for range 2 {
		b.One(provID, putAs(oauthGrant, exchanged(refreshToken)), ok)
	}
	b.One(provID, rollback(0), wrong)
}

// TestValuesGoOnlyWhereTheirWriterChose runs random writes and rollbacks, before and after the level is raised.
func TestValuesGoOnlyWhereTheirWriterChose(t *testing.T) {
	places := map[string]*fsmpb.Binding{"agent": {}, "a.example": bound("a.example", ""), "b.example": bound("b.example", "")}
	places["a.example b.example"] = &fsmpb.Binding{Service: places["a.example"].GetService(), Targets: toHosts("a", "b").GetTargets()}
	rapid.Check(t, func(rt *rapid.T) {
		b, place, chosen := levelOne(t), "agent", map[string]string{}
		do := func(caller string, a *fsmpb.Access) *fsmpb.Result { return b.Do(b.Access(caller, a))[0] }
		newValue := func() string {
			value := strconv.Itoa(len(chosen))
			chosen["sealed "+value] = place
			return value
		}
		version := func() uint64 { return rapid.Uint64Range(0, 12).Draw(rt, "version") }
		var staged *fsmpb.RotationState
		rt.Repeat(map[string]func(*rapid.T){
			"put": func(*rapid.T) {
				place = rapid.SampledFrom(slices.Sorted(maps.Keys(places))).Draw(rt, "place")
				b.One(provID, bind("k", agentScope, newValue(), places[place]), ok)
			},
			"stage": func(*rapid.T) {
				lease := do(provID, begin("k", agentScope, time.Nanosecond)).GetRotation()
				staged = do(provID, stage("k", agentScope, lease.GetGeneration(), newValue())).GetRotation()
			},
			"commit": func(*rapid.T) {
				do(provID, commit("k", agentScope, staged.GetGeneration(), max(1, staged.GetPending())))
			},
			"destroy": func(*rapid.T) { do(provID, destroy("k", agentScope, version())) },
			"rollback": func(*rapid.T) {
				b.One(operID, raise(rapid.Uint32Range(2, 3).Draw(rt, "level"), 1), ok)
				written := do(provID, rollback(version())).GetWritten()
				for name, bound := range places {
					if proto.Equal(bound, written.GetBinding()) {
						place = name
					}
				}
			},
			"": func(*rapid.T) {
				for to, a := range map[string]*fsmpb.Access{"agent": get("k", "", 0), "a.example": use("k", "a.example", "/"), "b.example": use("k", "b.example", "/")} {
					if value := string(do(mainID, a).GetSecret().GetSealed()); value != "" && !strings.Contains(chosen[value], to) {
						rt.Fatalf("a value for %s goes to %s", chosen[value], to)
					}
				}
			},
		})
	})
}

func TestBindingDigestIsStable(t *testing.T) {
	b := bound("api.example", "/v1")
	b.Service, b.Exchange = "github", &fsmpb.Exchange{Kind: githubApp, Url: "https://id.example", Params: map[string]string{"b": "2", "a": "1"}}
	if got := hex.EncodeToString(fsm.BindingDigest(b)); got != "14b0ea1623f2ad824ca5e958ab6f62f5ab0588ff317d9c5d5ad6c87bdc317d56" {
		t.Errorf("the digest is %s, so stored versions no longer match their binding", got)
	}
}
