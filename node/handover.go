package node

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
	"github.com/hexrdev/hexrd/node/internal/succession"
)

const (
	// catchUpTimeout is how long a successor may take to get what the log held when it was asked.
	catchUpTimeout = 2 * time.Second
	// handOverTimeout is how long callers may wait for the next leader at most. This one goes on leading
	// where there is none by then.
	handOverTimeout = 2 * time.Second
	handOverPause   = 10 * time.Millisecond
)

var errNotHandedOver = refusal.New(codes.FailedPrecondition, "NOT_HANDED_OVER", "leadership transfer failed")

// notHandedOver: leadership stays where it is. why also says what to do.
func notHandedOver(why string) error {
	return errNotHandedOver.With(errNotHandedOver.Message + ": " + why)
}

// handover moves leadership to another voter.
type handover struct {
	members *members
	peers   peers
	appends *appendLock
	own     func() succession.Voter
}

// Transfer hands leadership to a voter, or with an empty ID to the best one: its clock is right, it keeps up, has room
// and has the quickest disk. Raft's own transfer refuses all entries until its target has them all, and where
// that one is down it may do so for good. Here the target is asked first. Then entries wait,
// for a bounded time, while it gets the last ones and stands for election (Raft, section
// 3.10). If it does not lead by then, this node goes on leading. A transfer needs neither this node's disk
// nor incoming connections.
func (h *handover) Transfer(ctx context.Context, id string) error {
	r, err := h.members.asLeader()
	if err != nil || id == h.members.self {
		return err
	}
	to, err := h.successor(ctx, id)
	if err != nil {
		return err
	}
	if err := h.awaitLog(ctx, catchUpTimeout, to, r.LastIndex()); err != nil {
		return err
	}
	resume := h.appends.pause(ctx, handOverTimeout/2)
	defer resume()
	if ctx.Err() != nil {
		return notHandedOver("timed out; try again")
	}
	if err := h.awaitLog(ctx, handOverTimeout/2, to, r.LastIndex()); err != nil {
		return err
	}
	return h.handOver(ctx, r, to)
}

// successor returns the voter with an ID, or without an ID the best one.
func (h *handover) successor(ctx context.Context, id string) (*fsmpb.Server, error) {
	if id == "" {
		id = succession.Best(h.askVoters(ctx)).ID
	}
	if id == "" {
		return nil, notHandedOver("no other voter is reachable")
	}
	to := h.members.find(id)
	if !to.GetVoter() {
		return nil, notHandedOver(id + " is not a voter; `hexrd members` lists the voters")
	}
	return to, nil
}

// askVoters gives the other voters one tick to come as far as this node is now, and then asks them.
func (h *handover) askVoters(ctx context.Context) []succession.Answer {
	own := h.own()
	others, _ := h.members.otherVoters()
	if len(others) == 0 || !sleep.For(ctx, succession.Tick) {
		return nil
	}
	return asAnswers(h.peers.askRunning(ctx, others...), own)
}

// awaitLog waits until a node's log reaches an index.
func (h *handover) awaitLog(ctx context.Context, timeout time.Duration, to *fsmpb.Server, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	why := "is unreachable; start it, or choose another voter"
	for {
		status, err := h.peers.Status(ctx, to.GetId(), to.GetAddress())
		if err == nil && status.LastIndex >= index {
			return nil
		}
		if err == nil {
			why = "is lagging; try again once `hexrd members` shows that it has caught up"
		}
		if err != nil || !sleep.For(ctx, handOverPause) {
			return notHandedOver(to.GetId() + " " + why)
		}
	}
}

// handOver makes a node a candidate, and waits until this one no longer leads, or leads again: another one may hand
// leadership back within moments.
func (h *handover) handOver(ctx context.Context, r *raftfix.Instance, to *fsmpb.Server) error {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout/2)
	defer cancel()
	asked, term := make(chan error, 1), r.CurrentTerm()
	go func() { asked <- r.StartElection(to.GetId(), to.GetAddress()) }() // ends with its connection, or after raftfix.RPCTimeout
	for r.State() == raft.Leader && r.CurrentTerm() == term {
		select {
		case err := <-asked:
			if err != nil {
				return notHandedOver(to.GetId() + " stopped responding; start it, or choose another voter")
			}
		case <-time.After(handOverPause):
		case <-ctx.Done():
			return notHandedOver(to.GetId() + " did not take over in time; try again, or choose another voter")
		}
	}
	return nil
}
