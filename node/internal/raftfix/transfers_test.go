package raftfix

import (
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestTransferNeedsEntriesWhileItProgresses follows a transfer from its snapshot until the follower has caught up.
func TestTransferNeedsEntriesWhileItProgresses(t *testing.T) {
	const none, committed = math.MaxUint64, 20
	r := newReplicator(t)
	follower, header := transportAt(t, string(r.peer)), raft.RPCHeader{ProtocolVersion: 3}
	needs := func(when string, want uint64) {
		t.Helper()
		if got := r.firstInTransfer(); got != want {
			t.Errorf("%s: the transfer needs entry %d, want %d", when, got, want)
		}
	}
	snapshot := func(failure error) {
		go func() {
			lacksEntry(<-follower.Consumer())
			rpc := <-follower.Consumer()
			_, _ = io.Copy(io.Discard, rpc.Reader)
			needs("during the snapshot", 7)
			rpc.Respond(&raft.InstallSnapshotResponse{Success: failure == nil}, failure)
		}()
		req := &raft.InstallSnapshotRequest{RPCHeader: header, Term: 3, LastLogIndex: 7, Size: 1}
		_ = r.InstallSnapshot("n2", r.peer, req, &raft.InstallSnapshotResponse{}, strings.NewReader("x"))
	}
	entry := func(index uint64, accepted bool) {
		go func() {
			rpc := <-follower.Consumer()
			rpc.Respond(&raft.AppendEntriesResponse{Success: accepted}, nil)
		}()
		req := &raft.AppendEntriesRequest{RPCHeader: header, Term: 3, PrevLogEntry: index - 1, Entries: []*raft.Log{{Index: index}}, LeaderCommitIndex: committed}
		if err := r.AppendEntries("n2", r.peer, req, &raft.AppendEntriesResponse{}); err != nil {
			t.Fatal(err)
		}
	}
	snapshot(errors.New("failed"))
	needs("after a failed snapshot", none)
	snapshot(nil)
	needs("after the snapshot", 7)
	entry(8, false)
	needs("while the follower accepts nothing", none)
	entry(8, true)
	needs("once it continues", 8)
	r.ended.Store(true)
	needs("without that follower", none)
	r.ended.Store(false)
	entry(committed, true)
	needs("once it has caught up", none)
}

// TestHungFollowerHoldsNoLog: a slow one does, however long its snapshot takes.
func TestHungFollowerHoldsNoLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := transport{transfers: newTransfers(), addressOf: func(raft.ServerID, uint64) raft.ServerAddress { return "n2" }}
		for range 3 {
			leader.transfers.sending("n2", &raft.InstallSnapshotRequest{LastLogIndex: 7})
			if time.Sleep(maxSilence - time.Second); leader.firstInTransfer() != 7 {
				t.Error("a slow transfer lost its entries")
			}
		}
		if time.Sleep(time.Second); leader.firstInTransfer() != math.MaxUint64 {
			t.Error("a hung transfer keeps its entries")
		}
	})
}
