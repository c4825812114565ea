package api

import (
	"context"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

// copyingNode lags behind every secret. It keeps the accesses' request ids, and lets a test act before each copy reaches the log.
type copyingNode struct {
	laggingNode
	beforeCopy func(*fsmpb.Copy)
}

func newCopyingNode(t *testing.T, level uint32) *copyingNode {
	b := fsmtest.New(t, func(k *seal.Keyring) fsmtest.Machine { return fsmtest.NewModel(k) })
	b.Begin(fsm.KeyReports(b.Keys)...)
	b.One(fsmtest.Operator, levelSurvey{joins: 1}.raiseTo(level), fsmpb.Outcome_OUTCOME_GRANTED)
	return &copyingNode{laggingNode: laggingNode{leader: b, applied: b.State()}, beforeCopy: func(*fsmpb.Copy) {}}
}

func (n *copyingNode) Do(_ context.Context, accesses []*fsmpb.Access) ([]*fsmpb.Result, uint64, error) {
	a := accesses[0]
	if a.GetCopy() != nil {
		n.beforeCopy(a.GetCopy())
	}
	a = n.leader.Access(a.GetCaller(), &fsmpb.Access{Op: a.GetOp(), RequestId: a.GetRequestId(), RequestDigest: a.GetRequestDigest()})
	if err := n.leader.State().Validate(a); err != nil {
		return nil, 0, err
	}
	return n.leader.Do(a), n.leader.Index, nil
}

func (n *copyingNode) put(t *testing.T, value string) {
	t.Helper()
	if _, err := callAt(t, n, fsmtest.Main, hexrv1.Vault_Put_FullMethodName, &hexrv1.PutRequest{Path: "k", Value: []byte(value)}); err != nil {
		t.Fatal(err)
	}
}

// copy copies k to new, under a request id that starts with id.
func (n *copyingNode) copy(t *testing.T, id byte) (*hexrv1.CopyResponse, error) {
	req := &hexrv1.CopyRequest{Path: "k", Scope: fsmtest.AgentScope, ToPath: "new", RequestId: []byte{0: id, 15: 0}}
	resp, err := callAt(t, n, fsmtest.Operator, hexrv1.Vault_Copy_FullMethodName, req)
	copied, _ := resp.(*hexrv1.CopyResponse)
	return copied, err
}

func (n *copyingNode) wantCopy(t *testing.T, value string) {
	t.Helper()
	resp, err := callAt(t, n, fsmtest.Main, hexrv1.Vault_Get_FullMethodName, &hexrv1.GetRequest{Path: "new"})
	if got, _ := resp.(*hexrv1.GetResponse); string(got.GetValue()) != value || got.GetVersion() != 1 {
		t.Errorf("the copy is %v: %v", got, err)
	}
}

func TestCopyAtALaggingNodeIsAppliedOnce(t *testing.T) {
	n := newCopyingNode(t, 4)
	n.put(t, "first")
	if resp, err := n.copy(t, 1); err != nil || resp.GetReplayed() {
		t.Fatal(resp, err)
	}
	n.put(t, "second")
	for _, a := range []*fsmpb.Access{fsmtest.Get("k", "", 0), fsmtest.Destroy("k", fsmtest.AgentScope, 0)} {
		n.leader.One(fsmtest.Main, a, fsmpb.Outcome_OUTCOME_GRANTED)
		if resp, err := n.copy(t, 1); !resp.GetReplayed() || resp.GetSourceVersion() != 1 {
			t.Errorf("the retry got %v, %v", resp, err)
		}
	}
	n.wantCopy(t, "first")
}

func TestCopyOfASourceThatChangesInFlight(t *testing.T) {
	n := newCopyingNode(t, 4)
	n.put(t, "first")
	n.beforeCopy = func(*fsmpb.Copy) { n.put(t, "second") }
	if _, err := n.copy(t, 1); err == nil || refusalOf(err).Reason != "VERSION_CONFLICT" {
		t.Fatal(err)
	}
	n.beforeCopy = func(*fsmpb.Copy) {}
	if _, err := n.copy(t, 2); err != nil {
		t.Fatal(err)
	}
	n.wantCopy(t, "second")
}

func (*copyingNode) Healthy() (bool, string) { return true, "" }

func (n *copyingNode) Members(context.Context) *hexrv1.MembersResponse {
	return &hexrv1.MembersResponse{Level: n.leader.State().Level, Members: membersAt(4, 3).GetMembers()}
}

func TestCopyNeedsLevel4(t *testing.T) {
	n := newCopyingNode(t, 3)
	n.put(t, "first")
	if _, err := n.copy(t, 1); err == nil || refusalOf(err).Reason != "UPGRADE_NEEDED" || !strings.Contains(err.Error(), "`hexrd upgrade finish`") {
		t.Fatal(err)
	}
	n.leader.One(fsmtest.Operator, levelSurvey{joins: 1}.raiseTo(4), fsmpb.Outcome_OUTCOME_GRANTED) // which this node does not apply
	if _, err := n.copy(t, 1); err != nil {
		t.Fatal(err)
	}
	n.wantCopy(t, "first")
}

func TestLaggingNodeOpensNothingForABlockedOperator(t *testing.T) {
	n := newCopyingNode(t, 4)
	n.put(t, "first")
	block := &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: fsmtest.Operator}}}
	n.leader.One("spiffe://hexr.cloud/hexr/operator/ben", block, fsmpb.Outcome_OUTCOME_GRANTED)
	n.beforeCopy = func(op *fsmpb.Copy) {
		if len(op.GetSealed()) > 0 {
			t.Error("the node opened the value")
		}
	}
	if _, err := n.copy(t, 1); err == nil || refusalOf(err).Reason != "BLOCKED" {
		t.Error(err)
	}
}
