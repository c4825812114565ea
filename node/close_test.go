package node

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

// hangingDisk is a log whose writes never end once it hangs.
type hangingDisk struct {
	raft.LogStore
	hangs chan struct{} // closed: it does
}

func (d hangingDisk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d hangingDisk) StoreLogs(logs []*raft.Log) error {
	select {
	case <-d.hangs:
		select {}
	default:
		return d.LogStore.StoreLogs(logs)
	}
}

// TestCloseOfAHangingLeader: what was proposed to it never gets an answer, and Close does
// not wait for that.
func TestCloseOfAHangingLeader(t *testing.T) {
	testpace.Costly(t)
	// Not parallel: every sync must take less than Timers.Hang.
	g := newGroup(t)
	g.timers.Hang = time.Second
	disks := map[string]chan struct{}{}
	g.disk = func(id string, logs raft.LogStore) raft.LogStore {
		disks[id] = make(chan struct{})
		return hangingDisk{logs, disks[id]}
	}
	g.steady()
	leader := g.leader()
	g.must(g.put(leader, "k"))
	close(disks[leader.cfg.ID])
	put := make(chan error, 1)
	go func() { put <- g.put(leader, "k2") }()
	g.until("an entry to be under way", func() bool { return leader.machine.pending.Load() > 0 })
	leader.tasks.Fail(errors.New("its disk hangs"))
	closed := make(chan error, 1)
	go func() { closed <- leader.Close() }()
	select {
	case err := <-closed:
		if err == nil {
			t.Error("it closed a disk that hangs")
		}
	case <-time.After(patience):
		t.Fatal("Close waits for a disk that hangs")
	}
	if err := <-put; err == nil {
		t.Error("a put was acknowledged that is nowhere")
	}
}

// TestCloseWithoutAnswers: the others are gone without a word, and raft's calls to them wait.
func TestCloseWithoutAnswers(t *testing.T) {
	// Not parallel: it measures how long Close takes.
	g := newGroup(t).steady()
	leader := g.leader()
	g.mu.Lock()
	g.loses = func(from, _ string) bool { return from == leader.cfg.ID }
	g.mu.Unlock()
	go func() { _ = g.put(leader, "k") }()
	g.until("an entry to be under way", func() bool { return leader.machine.pending.Load() > 0 })
	began := time.Now()
	if err := leader.Close(); err != nil || time.Since(began) > raftfix.RPCTimeout/2 {
		t.Errorf("%v, after %s", err, time.Since(began))
	}
}
