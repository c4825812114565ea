package node

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// These tests block a write above the file system, because a killed process would leave its entry in the page cache.

const blockedPath = "blocked-secret"

var errLostWrite = errors.New("the write was lost")

// blockedWrite is a group in which one node's disk blocks the entry that puts blockedPath. n1 leads.
type blockedWrite struct {
	*group
	arrived chan uint64 // the entry's index
	result  chan error  // ends the write
	index   uint64
	answer  <-chan error // to the put
}

type blockingDisk struct {
	raft.LogStore
	*blockedWrite
}

func (d blockingDisk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d blockingDisk) StoreLogs(logs []*raft.Log) error {
	for _, l := range logs {
		if bytes.Contains(l.Data, putOf(blockedPath).GetPut().GetSealed()) {
			d.arrived <- l.Index
			if err := <-d.result; err != nil {
				return err
			}
		}
	}
	return d.LogStore.StoreLogs(logs)
}

func blockDiskOf(t *testing.T, blocked string) *blockedWrite {
	t.Helper()
	w := &blockedWrite{group: newGroup(t), arrived: make(chan uint64, 1), result: make(chan error)}
	t.Cleanup(func() { close(w.result) })
	w.timers = Timers{Heartbeat: 2 * patience, Election: 2 * patience, Lease: 2 * patience}
	w.disk = func(id string, logs raft.LogStore) raft.LogStore {
		if id != blocked {
			return logs
		}
		return blockingDisk{logs, w}
	}
	return w
}

func inBackground(call func() error) <-chan error {
	returned := make(chan error, 1)
	go func() { returned <- call() }()
	return returned
}

// begin sends the put, and waits until its write blocks and these followers have stored it.
func (w *blockedWrite) begin(followers ...string) {
	w.t.Helper()
	leader, put := w.node("n1"), putOf(blockedPath)
	asAgent(put)
	w.answer = inBackground(func() error {
		_, _, err := leader.Do(w.t.Context(), []*fsmpb.Access{put})
		return err
	})
	w.until("the write to block", func() bool { return len(w.arrived) > 0 })
	w.index = <-w.arrived
	for _, id := range followers {
		w.until(id+" to store the entry", func() bool { return w.node(id).Report().LastIndex >= w.index })
	}
}

// never gives something forbidden the time to happen. A slow machine can't make it fail.
func (w *blockedWrite) never(what string, happened func() bool) {
	w.t.Helper()
	if time.Sleep(300 * time.Millisecond); happened() {
		w.t.Fatal(what)
	}
}

func (w *blockedWrite) committed() bool { return w.node("n1").raft.Load().CommitIndex() >= w.index }

// commitsOnlyAfterwards lets the write succeed.
func (w *blockedWrite) commitsOnlyAfterwards() {
	w.t.Helper()
	w.never("the entry was committed before the write ended", w.committed)
	w.result <- nil
	w.must(w.get(w.node("n1"), blockedPath))
}

// lose lets the write fail.
func (w *blockedWrite) lose() {
	w.t.Helper()
	w.result <- errLostWrite
	w.until("the leader to fail", func() bool { return errors.Is(w.node("n1").Err(), errLostWrite) })
	w.never("the lost entry was committed", w.committed)
}

func TestFollowersAloneCommitNothing(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n1")
	w.steady()
	w.begin("n2", "n3")
	heartbeats := inBackground(w.node("n1").raft.Load().VerifyLeader().Error)
	w.until("a round of heartbeats", func() bool { return len(heartbeats) > 0 })
	w.must(<-heartbeats)
	w.commitsOnlyAfterwards()
}

func TestOnlyVoterWaitsForItsDisk(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n1")
	w.start("n1", true, false)
	w.start("n2", false, true)
	w.admit("n2")
	w.begin()
	w.commitsOnlyAfterwards()
}

// TestShrinkingToOneVoterCommitsNothing: in the new configuration, raft would need no follower for the blocked entry.
func TestShrinkingToOneVoterCommitsNothing(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*blockedWrite){"stored": (*blockedWrite).commitsOnlyAfterwards, "lost": (*blockedWrite).lose} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := blockDiskOf(t, "n1")
			leader := w.start("n1", true, false)
			w.start("n2", false, true)
			w.add("n2")
			w.begin("n2")
			leader.raft.Load().RemoveServer("n2", 0, 0) // returns once raft's main loop has the request
			w.never("the configuration changed", func() bool { return len(leader.Servers()) == 1 })
			end(w)
		})
	}
}

// askAsNewerLeader asks n1 to confirm the blocked entry, which it must not do yet. The result is nil if it does.
func (w *blockedWrite) askAsNewerLeader() <-chan error {
	w.t.Helper()
	transport, term := w.plainTransport(), w.node("n1").Report().Term
	answer := inBackground(func() error {
		var resp raft.AppendEntriesResponse
		err := transport.AppendEntries("n1", raft.ServerAddress(w.addrs["n1"]), &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2@" + w.addrs["n2"])},
			Term:      term + 1, PrevLogEntry: w.index, PrevLogTerm: term,
		}, &resp)
		if err == nil && !resp.Success {
			return errors.New("refused")
		}
		return err
	})
	w.until("n1 to step down", func() bool { return !w.node("n1").Leads() })
	w.never("n1 answered before the write ended", func() bool { return len(answer) > 0 })
	return answer
}

func TestNewerLeaderWaitsForTheEntry(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n1")
	w.steady()
	w.begin("n2")
	answer := w.askAsNewerLeader()
	w.result <- nil
	w.must(<-answer)
}

func TestLostEntryIsNeverConfirmed(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n1")
	w.steady()
	w.begin("n2")
	term, answer := w.node("n1").Report().Term, w.askAsNewerLeader()
	w.lose()
	w.disconnect("n1")
	if err := <-answer; err == nil || w.node("n1").Report().Term != term {
		t.Errorf("n1 followed the newer leader without the entry: %v", err)
	}
}

// TestCompactionWaitsForTheEntry: that entry is the only one that raft wants to keep.
func TestCompactionWaitsForTheEntry(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n1")
	w.limit = Limits{TrailingEntries: 1, SnapshotInterval: time.Hour}
	leader := w.steady().node("n1")
	w.must(w.put(leader, "k"))
	w.begin("n2", "n3")
	first, snapshots := leader.FirstIndex(), leader.Counts().Snapshots
	compacted := inBackground(func() error { return leader.runner.takeSnapshot(t.Context()) })
	w.until("the snapshot", func() bool { return leader.Counts().Snapshots > snapshots })
	w.never("the log was compacted", func() bool { return len(compacted) > 0 || leader.FirstIndex() != first })
	if snapshot, _ := newestSnapshot(w.group, leader); snapshot.LastLogIndex >= w.index {
		t.Error("the snapshot is ahead of the disk")
	}
	w.commitsOnlyAfterwards()
	w.must(<-compacted)
}

// TestShutdownWaitsForTheEntry: the followers are down, so none of raft's own goroutines waits for it.
func TestShutdownWaitsForTheEntry(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n1")
	leader := w.steady().node("n1")
	w.must(w.put(leader, "k"))
	w.stop("n2")
	w.stop("n3")
	w.begin()
	closed := inBackground(leader.Close)
	w.until("raft to stop", func() bool { return leader.Report().Role == "shutdown" })
	w.never("the node closed its files", func() bool { return len(closed) > 0 })
	w.result <- nil
	w.must(errors.Join(<-closed, leader.Err()))
}

// TestLeaderLosesTheEntry: only n2 has it. The entry survives if n2 is part of the next majority, and otherwise n2 drops it.
func TestLeaderLosesTheEntry(t *testing.T) {
	t.Parallel()
	for early, late := range map[string]string{"n2": "n3", "n3": "n2"} {
		t.Run("with "+early, func(t *testing.T) {
			t.Parallel()
			w := blockDiskOf(t, "n1")
			leader := w.steady().node("n1")
			w.stop("n3")
			w.begin("n2")
			w.never("the leader's mark is ahead of its disk", func() bool { return ownMark(leader.members, leader.store).GetIndex() >= w.index })
			w.stop("n2")
			w.lose()
			w.stop("n1")
			if <-w.answer == nil {
				t.Error("the put was acknowledged")
			}

			w.disk, w.timers = nil, Timers{}
			w.start("n1", false, false)
			w.start(early, false, false)
			w.must(w.put(w.leader(), "k"))
			w.start(late, false, false)
			w.agree()
			for id, n := range w.nodes {
				w.must(n.Err())
				if err := w.get(n, blockedPath); (err == nil) != (early == "n2") {
					t.Errorf("a get at %s: %v", id, err)
				}
			}
		})
	}
}

func TestBlockedFollowerAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	w := blockDiskOf(t, "n2")
	w.steady()
	w.stop("n3")
	w.begin()
	w.commitsOnlyAfterwards()
}
