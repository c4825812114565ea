package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

const (
	// lostLeaderTimeout is how long a node tries to reach a leader whose stream has ended.
	lostLeaderTimeout = 300 * time.Millisecond
	lostLeaderPause   = 10 * time.Millisecond
	// maxTurns bounds how long a node's turn to stand for election can be postponed, in multiples of the pause between candidates.
	maxTurns = 8
	// afterRefusal is how long a node that has refused a candidate its vote waits before it stands itself:
	// the others' votes may make that candidate the leader all the same.
	afterRefusal = 40 * time.Millisecond
	turnInterval = 10 * time.Millisecond // how often a waiting node looks whether somebody leads
)

// failover starts an election as soon as the leader's process has ended, which shows because its connections close and new ones are
// refused. Raft alone would wait for its timers. It would then lose a round, because
// followers that have not timed out yet refuse their votes. A leader that is paused or cut off, or whose machine is gone, is left to
// the timers.
type failover struct {
	members *members
	address string // of this node
	dial    StreamLayer
	entries raft.LogStore
	pause   time.Duration // between the candidacies of two followers
	log     *slog.Logger
}

// run waits for streams of other nodes to end.
func (f *failover) run(ctx context.Context, streamEnded <-chan struct{}) {
	for {
		select {
		case <-streamEnded:
		case <-ctx.Done():
			return
		}
		// Raft forgets the leader as soon as another node asks for a vote.
		last := f.members.raft.Load().LastLeader()
		if last != nil && string(last.LeaderID) != f.members.self && f.hasEnded(ctx, string(last.LeaderID), string(last.LeaderAddr)) {
			f.standInTurn(ctx, string(last.LeaderID))
		}
	}
}

// hasEnded reports that nobody listens at a node's address. A process that ends may close its streams before its
// port, and reset a connection that is made in between: then hasEnded tries again.
func (f *failover) hasEnded(ctx context.Context, id, addr string) bool {
	for end := time.Now().Add(lostLeaderTimeout); time.Now().Before(end); {
		conn, err := f.dial.Dial(id, addr, time.Until(end))
		if err == nil {
			_ = conn.Close()
			return false
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			return true
		}
		if !sleep.For(ctx, lostLeaderPause) {
			return false
		}
	}
	return false
}

// standInTurn makes this node a candidate when its turn comes. Followers stand one after the other, in the
// order of their IDs, because together they would split the votes. The first whose log is as long as the
// others' wins, and the later ones see that it leads. A node that has refused a candidate its vote, as its
// own log is longer, stands next.
func (f *failover) standInTurn(ctx context.Context, lost string) {
	rank := f.rank(lost)
	if rank < 0 {
		return
	}
	term, refusedTerm := f.members.raft.Load().CurrentTerm(), uint64(0)
	turn := time.Now().Add(time.Duration(rank) * f.pause)
	for end := turn.Add(maxTurns * f.pause); time.Now().Before(end); {
		r := f.members.raft.Load()
		if id, _ := f.members.Leader(); id != "" && id != lost || r.State() != raft.Follower {
			return
		}
		now := r.CurrentTerm()
		if now != term { // somebody stands, and may win
			term, turn = now, time.Now().Add(f.pause)
		}
		if now != refusedTerm && f.refusesVote(r, now) {
			refusedTerm = now
			if soon := time.Now().Add(afterRefusal); soon.Before(turn) {
				turn = soon
			}
		}
		if !time.Now().Before(turn) {
			f.log.Info("the leader's process exited; starting an election")
			if err := r.StartElection(f.members.self, f.address); err != nil {
				f.log.Warn("could not start an election immediately; waiting for the election timeout", "error", err)
			}
			return
		}
		if !sleep.For(ctx, min(time.Until(turn), turnInterval)) {
			return
		}
	}
}

// refusesVote reports that this node does not vote for a term's candidate, because its own log is longer.
func (f *failover) refusesVote(r *raftfix.Instance, term uint64) bool {
	var last raft.Log
	request := r.LastCandidate()
	return request != nil && request.Term == term && f.entries.GetLog(r.LastIndex(), &last) == nil && isBehind(request, &last)
}

// isBehind reports whether a candidate's log is behind a log that ends with last (Raft, section 5.4.1). It is false if last is from
// the candidate's term or a later one, since that election is over.
func isBehind(request *raft.RequestVoteRequest, last *raft.Log) bool {
	return last.Term < request.Term &&
		(request.LastLogTerm < last.Term || request.LastLogTerm == last.Term && request.LastLogIndex < last.Index)
}

// rank is this node's place among the voters without the lost leader; -1: it must not stand.
func (f *failover) rank(lost string) int {
	if f.members.raft.Load().ReloadableConfig().HeartbeatTimeout == noElection {
		return -1
	}
	var ids []string
	for _, s := range f.members.Servers() {
		if s.GetVoter() && s.GetId() != lost {
			ids = append(ids, s.GetId())
		}
	}
	slices.Sort(ids)
	return slices.Index(ids, f.members.self)
}
