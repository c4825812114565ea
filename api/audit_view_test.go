package api

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store"
)

const remappedPod = "spiffe://hexr.cloud/ns/lab/sa/bot"

// lateStore shows an old state until a call waits for its entry.
type lateStore struct {
	Store
	old       *fsm.State
	meanwhile func() // makes the entries that arrive together with the call's
}

func (s *lateStore) State() *fsm.State {
	if s.old != nil {
		return s.old
	}
	return s.Store.State()
}

func (s *lateStore) WaitApplied(context.Context, uint64) error {
	s.meanwhile()
	s.old = nil
	return nil
}

type lateFollower struct {
	laggingNode
	store *lateStore
}

func (f lateFollower) Store() Store { return f.store }

func newLateFollower(t *testing.T) lateFollower {
	b := fsmtest.New(t, func(k *seal.Keyring) fsmtest.Machine {
		s, err := store.Open(store.Config{Dir: t.TempDir(), Keys: k})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s
	})
	b.Begin(fsm.KeyReports(b.Keys)...)
	return lateFollower{laggingNode{leader: b}, &lateStore{Store: b.Machine.(Store), meanwhile: func() {}}}
}

// remap replaces the pod's rule. An empty rule only removes it.
func (f lateFollower) remap(rule *fsmpb.IdentityRule) {
	b := f.leader
	b.Do(b.Access(fsmtest.Operator, &fsmpb.Access{Op: &fsmpb.Access_IdentityRemove{IdentityRemove: &fsmpb.IdentityRemove{Id: remappedPod}}}))
	if rule.GetId() != "" {
		b.One(fsmtest.Operator, &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: rule}}}, fsmpb.Outcome_OUTCOME_GRANTED)
	}
}

// gets returns the path and outcome of each get in the pod's query, or in the first page of its tail.
func (f lateFollower) gets(t *testing.T, method string) (gets []string, err error) {
	peer := Peer{ID: remappedPod, NotAfter: time.Now().Add(time.Hour)}
	s := newServer(t, peer, f)
	permit, _, err := s.calls.beginCall(peer, "")
	if err != nil {
		t.Fatal(err)
	}
	var rows []*hexrv1.AuditRow
	if method == hexrv1.Audit_Query_FullMethodName {
		resp, _, err := s.calls.invoke(t.Context(), peer, method, metadata{permit: permit}, &hexrv1.QueryRequest{}, s.calls.methods[method].handle.run)
		if err != nil {
			return nil, err
		}
		rows = resp.(*hexrv1.QueryResponse).GetRows()
	} else {
		enough := context.Canceled
		err := s.calls.openStream(t.Context(), peer, method, metadata{permit: permit}, func(ctx context.Context) error {
			return s.services.audit.tail(ctx, &hexrv1.TailRequest{From: new(uint64)}, func(page *hexrv1.TailResponse) error {
				rows = page.GetRows()
				return enough
			})
		})
		if !errors.Is(err, enough) {
			return nil, err
		}
	}
	for _, r := range rows {
		if r.GetOperation() == "get" {
			gets = append(gets, r.GetPath()+" "+r.GetOutcome())
		}
	}
	return gets, nil
}

func TestAuditOfARemappedID(t *testing.T) {
	var (
		labAgent    = &fsmpb.IdentityRule{Id: remappedPod, Class: "agent", Tenant: "lab", Agent: "bot"}
		acmeAgent   = &fsmpb.IdentityRule{Id: remappedPod, Class: "agent", Tenant: "acme", Agent: "bot"}
		acmeAuditor = &fsmpb.IdentityRule{Id: remappedPod, Class: "auditor", Tenant: "acme", Name: "bot"}
		auditor     = &fsmpb.IdentityRule{Id: remappedPod, Class: "auditor", Name: "bot"}
	)
	f := newLateFollower(t)
	canary := fsmtest.Put("acme-key", fsmtest.AgentScope, "v")
	canary.GetPut().Canary = fsmpb.Canary_CANARY_REFUSE
	f.leader.One(fsmtest.Provisioner, canary, fsmpb.Outcome_OUTCOME_GRANTED)
	f.remap(labAgent)
	f.leader.One(remappedPod, fsmtest.Get("lab-key", "", 0), fsmpb.Outcome_OUTCOME_NOT_FOUND)
	f.remap(acmeAgent)
	f.leader.One(remappedPod, fsmtest.Get("acme-key", "", 0), fsmpb.Outcome_OUTCOME_CANARY)

	for name, c := range map[string]struct {
		// The pod's rule at the follower when the call arrives, at the call's entry, and just after it. nil: it has not changed.
		known, granted, later *fsmpb.IdentityRule
		want                  []string // nil: IDENTITY_CHANGED
	}{
		"no lag":                         {acmeAgent, nil, nil, []string{"acme-key denied"}},
		"agent of another tenant":        {labAgent, acmeAgent, nil, []string{"acme-key denied"}},
		"auditor became agent":           {auditor, acmeAgent, nil, []string{"acme-key denied"}},
		"agent became tenant auditor":    {labAgent, acmeAuditor, nil, []string{"acme-key canary"}},
		"agent became auditor":           {labAgent, auditor, nil, []string{"lab-key not_found", "acme-key canary"}},
		"the granted tenant stays":       {acmeAuditor, nil, labAgent, []string{"acme-key canary"}},
		"rule removed after the grant":   {acmeAgent, nil, &fsmpb.IdentityRule{}, nil},
		"tenant auditor after the grant": {acmeAgent, nil, acmeAuditor, nil},
	} {
		for _, method := range []string{hexrv1.Audit_Query_FullMethodName, hexrv1.Audit_Tail_FullMethodName} {
			f.remap(c.known)
			f.store.old = f.leader.State()
			if c.granted != nil {
				f.remap(c.granted)
			}
			f.store.meanwhile = func() {
				if c.later != nil {
					f.remap(c.later)
				}
			}
			want, changed := c.want, c.granted != nil || c.later != nil
			if changed && method == hexrv1.Audit_Tail_FullMethodName { // any change closes a stream
				want = nil
			}
			if got, err := f.gets(t, method); !slices.Equal(got, want) || errors.Is(err, errIdentityChanged) != (want == nil) {
				t.Errorf("%s, %s: got %q and %v, want %q", name, method, got, err, want)
			}
		}
	}
}
