package node

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

// faultyDisk refuses every few writes.
type faultyDisk struct {
	raft.LogStore
	faulty *atomic.Bool
	writes atomic.Int64
}

func (d *faultyDisk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d *faultyDisk) StoreLogs(logs []*raft.Log) error {
	if d.faulty.Load() && d.writes.Add(1)%4 == 0 {
		return errors.New("no space left on device")
	}
	return d.LogStore.StoreLogs(logs)
}

// TestRefusedAppend: the disk of the only follower refuses entries now and then. The leader sends them again.
// Where raft sends an entry before the last one is answered, one refusal can end its replication to that follower.
func TestRefusedAppend(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	faulty := map[string]*atomic.Bool{}
	g.disk = func(id string, logs raft.LogStore) raft.LogStore {
		faulty[id] = &atomic.Bool{}
		return &faultyDisk{LogStore: logs, faulty: faulty[id]}
	}
	g.steady()
	leader := g.leader()
	g.stop(map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader.cfg.ID])
	for id := range faulty {
		faulty[id].Store(id != leader.cfg.ID)
	}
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
