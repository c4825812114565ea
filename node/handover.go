package node

import (
	"context"
	"errors"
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
	// stepTimeout bounds each of the three steps that hold up callers: the entry in progress finishes, the successor gets the last
	// entries, and its election deposes this node. So a transfer that fails holds them up for at most 3 s.
	stepTimeout   = time.Second
	handOverPause = 10 * time.Millisecond
)

var (
	errNotHandedOver    = refusal.New(codes.FailedPrecondition, "NOT_HANDED_OVER", "leadership transfer failed")
	errTransferTimedOut = notHandedOver("timed out; try again")
)

// notHandedOver: the successor did not take over. why also says what to do.
func notHandedOver(why string) error {
	return errNotHandedOver.With(errNotHandedOver.Message + ": " + why)
}

// handover moves leadership to another voter.
type handover struct {
	members *members
	peers   peers
	own     func() succession.Voter
}

// leadership is one term in which this node leads.
type leadership struct {
	raft *raftfix.Instance
	term uint64
}

func (l leadership) isOver() bool {
	return l.raft.State() != raft.Leader || l.raft.CurrentTerm() != l.term
}

// Transfer hands leadership to a voter, or with an empty ID to the one that succession.Best chooses. A transfer needs neither this
// node's disk nor incoming connections.
//
// Raft's own transfer refuses all entries until its target has them all, and may do so for good if the target is down. Transfer asks the
// target first. Entries then wait for at most 3 s, while the target gets the last ones and stands for election (Raft, section 3.10). If
// it does not lead by then, this node appends again. A target whose disk is that slow then loses its election, and may still depose this
// node with its new term.
//
// If leadership moves first for another reason, Transfer starts no election. It then succeeds only with an empty ID. Otherwise it
// returns refusal.NoLeader, and the caller must ask the next leader.
func (h *handover) Transfer(ctx context.Context, id string) error {
	r, err := h.members.asLeader()
	if err != nil || id == h.members.self {
		return err
	}
	err = h.transfer(ctx, leadership{r, r.CurrentTerm()}, id)
	if id == "" && errors.Is(err, refusal.NoLeader) {
		return nil
	}
	return err
}

func (h *handover) transfer(ctx context.Context, own leadership, id string) error {
	to, err := h.successor(ctx, id)
	if err != nil {
		return err
	}
	if err := h.awaitLog(ctx, catchUpTimeout, own, to); err != nil {
		return err
	}
	resume, err := h.members.appends.pause(ctx, stepTimeout)
	if err != nil {
		return errTransferTimedOut
	}
	defer resume()
	if ctx.Err() != nil {
		return errTransferTimedOut
	}
	if err := h.awaitLog(ctx, stepTimeout, own, to); err != nil {
		return err
	}
	if to, err = h.successor(ctx, to.GetId()); err != nil { // one of the last entries may have removed it
		return err
	}
	return h.handOver(ctx, own, to)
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

// awaitLog waits until a node has all that the log holds now. It returns refusal.NoLeader once this node has been deposed: raft obeys a
// request to stand for election from any sender and in any term, so a late one would depose the next leader.
func (h *handover) awaitLog(ctx context.Context, timeout time.Duration, own leadership, to *fsmpb.Server) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	index, why := own.raft.LastIndex(), "is unreachable; start it, or choose another voter"
	for {
		status, err := h.peers.Status(ctx, to.GetId(), to.GetAddress())
		if own.isOver() || status.Term > own.term { // a leader that waits for its disk is late to learn of a newer term
			return refusal.NoLeader
		}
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
func (h *handover) handOver(ctx context.Context, own leadership, to *fsmpb.Server) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	asked := make(chan error, 1)
	go func() { asked <- own.raft.StartElection(to.GetId(), to.GetAddress()) }() // ends with its connection, or after raftfix.RPCTimeout
	for !own.isOver() {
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
