package node

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

// faultyDisk refuses every few writes.
type faultyDisk struct {
	raft.LogStore
	beforeRefusal *atomic.Pointer[func()] // nil: it refuses nothing
	writes        atomic.Int64
}

func (d *faultyDisk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d *faultyDisk) StoreLogs(logs []*raft.Log) error {
	if before := d.beforeRefusal.Load(); before != nil && d.writes.Add(1)%4 == 0 {
		(*before)()
		return errors.New("no space left on device")
	}
	return d.LogStore.StoreLogs(logs)
}

// TestRefusedAppend: the disk of the only follower refuses entries now and then. The leader sends them again.
// Where raft sends an entry before the last one is answered, one refusal can end its replication to that follower.
func TestRefusedAppend(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	faulty := map[string]*atomic.Pointer[func()]{}
	g.disk = func(id string, logs raft.LogStore) raft.LogStore {
		faulty[id] = &atomic.Pointer[func()]{}
		return &faultyDisk{LogStore: logs, beforeRefusal: faulty[id]}
	}
	g.steady()
	leader := g.leader()
	g.stop("n2")
	appendMore := func() { // so that a pipeline would be full when the refusal arrives
		r := leader.raft.Load()
		for range 3 {
			last := r.LastIndex()
			r.Barrier(time.Minute)
			for r.LastIndex() == last {
				if !sleep.For(t.Context(), time.Millisecond) {
					return
				}
			}
		}
	}
	faulty["n3"].Store(&appendMore)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 100 {
				if err := raftfix.Wait(t.Context(), leader.raft.Load().Barrier(time.Minute)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}
