package fsm_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

var printA, printB = bytes.Repeat([]byte("a"), 32), bytes.Repeat([]byte("b"), 32)

func (b bench) keyState(kind fsmpb.Key_Kind, id uint32) fsmpb.Key_State {
	return b.Key(kind, id).GetState()
}

// TestKeySteps takes a key through its states, and tries each step too early.
func TestKeySteps(t *testing.T) {
	b := keyCluster(t)
	first := b.Keys.Active(seal.ValueKey)
	b.One(operID, keyAdd(value, 7), ok)
	b.One(operID, keyAdd(value, 8), clash) // one at a time
	b.One(operID, keyAdd(storage, 7), ok)  // of a kind
	b.One(nodeID, release(value, 7), none) // nobody has made it
	b.One(nodeID, activate(value, 7), clash)
	b.One(nodeID, keyDurable(value, 7, printA), ok)
	b.One(nodeNamed("n2"), keyDurable(value, 7, printB), clash) // n2 made another one
	b.One(nodeID, activate(value, 7), clash)                    // n2 lacks it
	b.One(nodeNamed("n2"), release(value, 7), ok)
	b.One(nodeNamed("n2"), keyDurable(value, 7, printA), ok)
	b.One(nodeNamed("n2"), keyDurable(value, 9, printA), none)
	if s := b.keyState(value, 7); s != fsmpb.Key_STATE_PENDING {
		t.Fatalf("held by all, and %v before its activation", s)
	}
	b.Join("n3")
	b.One(nodeID, activate(value, 7), clash) // a new member counts
	b.One(nodeNamed("n3"), keyDurable(value, 7, printA), ok)
	b.One(nodeID, activate(value, 7), ok)
	b.One(nodeID, activate(value, 7), clash)
	if b.keyState(value, 7) != fsmpb.Key_STATE_ACTIVE || b.keyState(value, first) != fsmpb.Key_STATE_RETIRED {
		t.Errorf("after the activation: %v", b.State().Keys.GetKeys())
	}
	for _, c := range []struct {
		caller string
		a      *fsmpb.Access
	}{
		{mainID, keyAdd(value, 9)}, {provID, keyAdd(value, 9)}, {audID, keyAdd(value, 9)}, {nodeID, keyAdd(value, 9)},
		{operID, keyDurable(value, 7, printA)}, {operID, activate(storage, 7)}, {operID, release(value, 7)},
		{nodeNamed("n9"), release(value, 7)}, {nodeNamed("n9"), keyDurable(value, 7, printA)},
		{mainID, &fsmpb.Access{Op: &fsmpb.Access_KeysGet{KeysGet: &fsmpb.KeysGet{}}}},
		{operID, keyUse(7, true)},
	} {
		b.One(c.caller, c.a, no)
	}
}

// TestRecoveryKey: it is there until another one replaces it, whatever becomes of other keys. No
// certificate but a node's can set it.
func TestRecoveryKey(t *testing.T) {
	b := keyCluster(t)
	create := func(key []byte) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_RecoveryCreate{RecoveryCreate: &fsmpb.RecoveryCreate{PublicKey: key, Shares: 5, Threshold: 3}}}
	}
	for _, caller := range []string{mainID, provID, operID, audID, nodeNamed("n9")} {
		b.One(caller, create(printB), no)
	}
	b.One(nodeID, create(printB), ok)
	b.One(nodeID, create(printB), ok)    // its answer was lost
	b.One(nodeID, create(printA), clash) // as when the command runs on all nodes at once
	replacing := create(printA)
	replacing.GetRecoveryCreate().Replace = true
	b.One(nodeID, replacing, ok)
	b.One(operID, keyAdd(value, 7), ok)
	b.One(nodeID, keyDurable(value, 7, printA), ok)
	b.Leave("n2")
	if got := b.State().Keys.GetRecoveryKey(); !bytes.Equal(got, printA) {
		t.Errorf("the recovery key is %x", got)
	}
}

// TestRotationAgain: the same request gives the same key, not another one.
func TestRotationAgain(t *testing.T) {
	b := keyCluster(t)
	retry := func(id uint32, o fsmpb.Outcome) uint32 {
		a := keyAdd(value, id)
		a.RequestId, a.RequestDigest = []byte("the same request"), make([]byte, 32)
		return b.One(operID, a, o).GetKeySet().GetKeys()[0].GetId()
	}
	if got := retry(7, ok); got != 7 {
		t.Fatal(got)
	}
	if got := retry(8, again); got != 7 || b.Key(value, 8) != nil {
		t.Errorf("a retry began another rotation, of %d", got)
	}
}

// TestRemovedNodesGetNoKey: not the one that is pending, and none that comes.
func TestRemovedNodesGetNoKey(t *testing.T) {
	b := keyCluster(t)
	b.Join("n3")
	b.One(operID, keyAdd(value, 7), ok)
	b.One(nodeNamed("n3"), keyDurable(value, 7, printA), ok) // n3 made it
	b.Leave("n3")
	if s := b.keyState(value, 7); s != fsmpb.Key_STATE_ABANDONED {
		t.Fatalf("a pending key that a removed node knows is %v", s)
	}
	pending := b.State().Keys.GetKeys()[len(b.State().Keys.GetKeys())-1]
	if pending.GetState() != fsmpb.Key_STATE_PENDING || pending.GetId() == 7 || len(pending.GetHolders()) != 0 {
		t.Fatalf("the rotation goes on with %v", pending)
	}
	b.One(nodeNamed("n2"), keyDurable(value, pending.GetId(), printB), ok)
	for _, a := range []*fsmpb.Access{
		release(value, pending.GetId()), keyDurable(value, pending.GetId(), printB), release(fsmpb.Key_KIND_UNSPECIFIED, 0),
	} {
		b.One(nodeNamed("n3"), a, no)
	}
	b.One(nodeNamed("n2"), keyDurable(value, 7, printA), none)
	b.One(nodeID, keyDurable(value, pending.GetId(), printB), ok)
	b.One(nodeID, activate(value, pending.GetId()), ok)
}

// TestStorageKeysRetire: once no member has anything sealed with it; and they
// come back with a snapshot of who had.
func TestStorageKeysRetire(t *testing.T) {
	b := keyCluster(t)
	first := b.Keys.Active(seal.StorageKey)
	b.One(nodeID, keyUse(first, false), clash) // it seals
	b.One(operID, keyAdd(storage, 7), ok)
	for _, n := range []string{"n1", "n2"} {
		b.One(nodeNamed(n), keyDurable(storage, 7, printA), ok)
	}
	b.One(nodeID, activate(storage, 7), ok)
	want := func(s fsmpb.Key_State) {
		t.Helper()
		if got := b.keyState(storage, first); got != s {
			t.Fatalf("the first key is %v, want %v", got, s)
		}
	}
	b.Join("n3")
	b.One(nodeID, keyUse(first, false), ok)
	b.One(nodeNamed("n2"), keyUse(first, false), ok)
	want(fsmpb.Key_STATE_REPLACED)
	b.Leave("n3") // the one that it waited for
	want(fsmpb.Key_STATE_RETIRED)
	b.One(nodeNamed("n2"), keyUse(first, true), ok)
	want(fsmpb.Key_STATE_REPLACED)
	b.One(nodeNamed("n2"), keyUse(first, false), ok)
	want(fsmpb.Key_STATE_RETIRED)
	b.One(nodeID, keyUse(99, false), none)
}

// TestMembersAtASize: who was a member when, for checkpoints.
func TestMembersAtASize(t *testing.T) {
	b := keyCluster(t)
	before := b.State().Size
	b.Join("n3")
	b.Leave("n3")
	after := b.State().Size
	m := b.State().Member("n3")
	if fsm.WasMember(m, before) || !fsm.WasMember(m, before+1) || fsm.WasMember(m, after) {
		t.Errorf("n3 at %d, %d, %d: %v", before, before+1, after, m)
	}
	if !fsm.WasMember(b.State().Member("n1"), 1) {
		t.Error("the first member")
	}
	if !slices.ContainsFunc(b.State().Keys.GetKeys(), func(k *fsmpb.Key) bool { return slices.Equal(k.GetHolders(), []string{"n1"}) }) {
		t.Error("the first keys are held by nobody")
	}
}
