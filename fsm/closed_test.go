package fsm_test

import (
	"testing"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

func firstRecovery(closed bool) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Recover{Recover: &fsmpb.Recover{
		Epoch: &fsmpb.Epoch{Number: 1, Id: make([]byte, 16)}, Reason: "fire", Closed: closed,
	}}}
}

func openCluster() *fsmpb.Access { return &fsmpb.Access{Op: &fsmpb.Access_Open{Open: &fsmpb.Open{}}} }

// TestClosedEpoch begins at level 0. A retry of a refused write is decided again once the cluster is open.
func TestClosedEpoch(t *testing.T) {
	b := keyCluster(t)
	b.One(nodeID, firstRecovery(true), ok)
	if st := b.State(); !st.Closed || st.Level != fsm.ClosedLevel {
		t.Fatalf("closed: %t, at level %d", st.Closed, st.Level)
	}
	b.One(provID, fsmtest.Put("k", agentScope, "v"), ok)
	write := b.Access(mainID, fsmtest.Put("own", agentScope, "v"))
	if r := b.Do(write)[0]; r.GetReason() != fsmpb.Reason_REASON_CLOSED {
		t.Errorf("an agent's put: %v", r)
	}
	if row := b.Machine.(*fsmtest.Model).Last; row.Outcome.String() != "blocked" || row.Detail != "closed cluster" || row.Path != "own" {
		t.Errorf("its row is %+v", row)
	}
	for _, caller := range []string{mainID, provID, nodeID} {
		b.One(caller, openCluster(), no)
	}
	b.One(operID, openCluster(), ok)
	b.One(operID, openCluster(), clash)
	b.All(ok, write)
}

// TestEarlierRecoveryStaysOpen replays the access that 0.10.0 wrote.
func TestEarlierRecoveryStaysOpen(t *testing.T) {
	b := keyCluster(t)
	b.One(nodeID, firstRecovery(false), ok)
	if detail := b.Machine.(*fsmtest.Model).Last.Detail; b.State().Level != 0 || detail != "fire; lost: n2" {
		t.Errorf("level %d, detail %q", b.State().Level, detail)
	}
	b.One(mainID, fsmtest.Put("k", agentScope, "v"), ok)
}

func TestLoginAndKeySyncWorkWhileClosed(t *testing.T) {
	b := loginCluster(t)
	b.One(nodeID, firstRecovery(true), ok)
	b.One(keysyncID, oidcKeys("k1"), ok)
	login := b.login()
	login.Node = "n1"
	b.All(ok, login)
}
