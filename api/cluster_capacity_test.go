package api

import (
	"fmt"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/seal"
)

// sharedLists is a cluster whose rules and blocks a test fills up.
type sharedLists struct {
	Backend
	t *testing.T
	b *fsmtest.Bench
}

func newSharedLists(t *testing.T) sharedLists {
	t.Parallel()
	b := fsmtest.New(t, func(k *seal.Keyring) fsmtest.Machine { return fsmtest.NewModel(k) })
	b.Begin(fsm.KeyReports(b.Keys)...)
	return sharedLists{t: t, b: b}
}

func (sharedLists) Status() *hexrv1.StatusResponse { return &hexrv1.StatusResponse{Warning: "other"} }

func (l sharedLists) node() laggingNode {
	return laggingNode{Backend: l, leader: l.b, applied: l.b.State()}
}

func (l sharedLists) fillRules(to int) {
	var all []*fsmpb.Access
	for i := len(l.b.State().Identities.GetRules()); i < to; i++ {
		rule := &fsmpb.IdentityRule{Id: fmt.Sprint("spiffe://hexr.cloud/pod/", i), Class: "broker", Tenant: "acme", Name: "b"}
		all = append(all, l.b.Access(fsmtest.Operator, &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: rule}}}))
	}
	l.b.All(fsmpb.Outcome_OUTCOME_GRANTED, all...)
}

func (l sharedLists) fillBlocks(to int) {
	var all []*fsmpb.Access
	for i := len(l.b.State().Blocked.GetSubjects()); i < to; i++ {
		all = append(all, l.b.Access(fsmtest.Operator, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: fmt.Sprint("agent/t", i)}}}))
	}
	l.b.All(fsmpb.Outcome_OUTCOME_GRANTED, all...)
}

func (l sharedLists) warning(id string) string {
	resp, err := l.node().call(l.t, id, hexrv1.Cluster_Status_FullMethodName, &hexrv1.StatusRequest{})
	if err != nil {
		l.t.Fatal(err)
	}
	return resp.(*hexrv1.StatusResponse).GetWarning()
}

func TestOnlyOperatorsAreWarnedOfCrowdedLists(t *testing.T) {
	testpace.Costly(t)
	l := newSharedLists(t)
	l.fillRules(899)
	l.fillBlocks(899)
	if got := l.warning(fsmtest.Operator); got != "other" {
		t.Errorf("with 899 of each: %s", got)
	}
	l.fillRules(900)
	l.fillBlocks(900)
	for _, want := range []string{"other; also, the cluster has 900 identity rules", "900 blocks", "expired, or were revoked with --issued-before"} {
		if got := l.warning(fsmtest.Operator); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	for _, id := range []string{fsmtest.Main, fsmtest.Provisioner, fsmtest.Broker, "spiffe://hexr.cloud/hexr/auditor/acme/ben"} {
		if got := l.warning(id); got != "other" {
			t.Errorf("%s learns: %s", id, got)
		}
	}
}

func TestRefusalNamesTheLimitOfRules(t *testing.T) {
	testpace.Costly(t)
	l := newSharedLists(t)
	wantFull := func(rules int, text string) {
		t.Helper()
		l.fillRules(rules)
		rule := &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/pod/more", Class: "broker", Tenant: "acme", Name: "b"}
		_, err := l.node().call(t, fsmtest.Operator, hexrv1.Cluster_AddIdentity_FullMethodName, &hexrv1.AddIdentityRequest{Rule: rule})
		if r := refusalOf(err); r.Reason != "QUOTA" || !strings.Contains(r.Message, text+" identity rules") {
			t.Error(err)
		}
		if got := l.warning(fsmtest.Operator); !strings.Contains(got, "holds at most "+text) {
			t.Errorf("with %d rules: %s", rules, got)
		}
	}
	raiseTo := func(level uint32) {
		raise := &fsmpb.Access{Op: &fsmpb.Access_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level, Joins: 1}}}
		l.b.One(fsmtest.Operator, raise, fsmpb.Outcome_OUTCOME_GRANTED)
	}
	raiseTo(3)
	wantFull(1000, "1,000")
	raiseTo(4)
	if got := l.warning(fsmtest.Operator); got != "other" {
		t.Errorf("with 1,000 rules at level 4: %s", got)
	}
	wantFull(4000, "4,000")
}

func TestRefusalNamesTheLimitsOfBlocks(t *testing.T) {
	testpace.Costly(t)
	l := newSharedLists(t)
	canary := fsmtest.Put("decoy", fsmtest.AgentScope, "v")
	canary.GetPut().Canary = fsmpb.Canary_CANARY_BLOCK
	l.b.One(fsmtest.Provisioner, canary, fsmpb.Outcome_OUTCOME_GRANTED)
	l.fillBlocks(999)
	for _, reader := range []string{fsmtest.Main, fsmtest.Main + "2"} { // only the first one is blocked
		l.b.One(reader, fsmtest.Get("decoy", "", 0), fsmpb.Outcome_OUTCOME_CANARY)
		if got := l.warning(fsmtest.Operator); !strings.Contains(got, "has 1000 blocks. Canaries block nobody from 1,000 on") {
			t.Errorf("after the read by %s: %s", reader, got)
		}
	}
	l.fillBlocks(10_000)
	_, err := l.node().call(t, fsmtest.Operator, hexrv1.Cluster_Block_FullMethodName, &hexrv1.BlockRequest{Subject: "agent/more"})
	if r := refusalOf(err); r.Reason != "QUOTA" || !strings.Contains(r.Message, "10,000 blocks") {
		t.Error(err)
	}
}
