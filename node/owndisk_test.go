package node

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestRemovedAfterARestart: a node that hears of its removal ends, also where raft has told it of no configuration since it
// was started: a snapshot stands for the last one.
func TestRemovedAfterARestart(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.auditKey = []byte("of a disk that was replaced")
	n := g.start("n1", true, false)
	g.must(g.put(n, "k"))
	g.must(n.raft.Load().Snapshot().Error())
	g.stop("n1")
	n = g.start("n1", false, false)
	n.machine.StoreConfiguration(n.store.State().Index+1, raft.Configuration{Servers: []raft.Server{{ID: "n2", Address: "127.0.0.1:2"}}})
	select {
	case <-n.Done():
	case <-time.After(patience):
	}
	if !errors.Is(n.Err(), ErrRemoved) {
		t.Errorf("it goes on, or ended with %v", n.Err())
	}
}

// TestNewDiskSeesTheOldOneLeave: the leader takes the old disk out of the configuration after the new one has joined.
// The new one finds that in the log, and goes on.
func TestNewDiskSeesTheOldOneLeave(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.auditKey = make([]byte, 32) // that of its join
	n := g.start("n1", true, false)
	g.must(g.put(n, "k"))
	n.machine.StoreConfiguration(n.store.State().Index+1, raft.Configuration{Servers: []raft.Server{{ID: "n2", Address: "127.0.0.1:2"}}})
	g.must(n.Err())
}
