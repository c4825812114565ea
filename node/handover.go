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
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
	"github.com/hexrdev/hexrd/node/internal/succession"
)

const (
	// catchUpTimeout is how long a successor may take to get the entries that the leader's log held when the transfer began.
	// The leader still serves calls during that time.
	catchUpTimeout = 2 * time.Second
	// stepTimeout bounds each of the three steps during which callers must wait. First the entry in progress finishes, then the
	// successor gets the last entries, and then the successor's election deposes this node. So even a transfer that fails makes
	// callers wait for at most 3 s.
	stepTimeout   = time.Second
	handOverPause = 10 * time.Millisecond
)

var (
	errNotHandedOver    = refusal.New(codes.FailedPrecondition, "NOT_HANDED_OVER", "leadership transfer failed")
	errTransferTimedOut = notHandedOver("timed out; try again")
)

// notHandedOver returns the error of a transfer that failed. why gives the cause, and says what the operator can do.
func notHandedOver(why string) error {
	return errNotHandedOver.With(errNotHandedOver.Message + ": " + why)
}

// handover moves leadership to another voter.
type handover struct {
	members *members
	peers   peers
	own     func() *vitals.Report
}

// leadership is one term in which this node leads.
type leadership struct {
	raft *raftfix.Instance
	term uint64
}

func (l leadership) isOver() bool {
	return l.raft.State() != raft.Leader || l.raft.CurrentTerm() != l.term
}

// Transfer hands leadership to the voter with that ID. If the ID is empty, succession.Best chooses the voter. A transfer works even
// if this node's disk hangs, or if no other node can connect to this one.
//
// Transfer does not use raft's own transfer. That one refuses new entries until the successor has the whole log, and may refuse them
// forever if the successor is down. Instead, Transfer first checks that the successor answers and has caught up. It then holds back
// new entries for at most 3 s, while the successor gets the last entries and campaigns (Raft, section 3.10).
//
// If the successor has not taken over by then, this node appends entries again. A successor whose disk is that slow then lacks the
// new entries, and loses its election. Its higher term may still depose this node.
//
// If this node loses leadership for another reason during the transfer, Transfer starts no election. With an empty ID it then returns
// nil, since any new leader will do. With an ID it returns refusal.NoLeader, and the caller must ask the next leader.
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
	if to, err = h.successor(ctx, to.GetId()); err != nil { // one of the last entries may have removed that voter
		return err
	}
	return h.handOver(ctx, own, to)
}

// successor returns the voter with that ID. If the ID is empty, it returns the best voter that answers.
func (h *handover) successor(ctx context.Context, id string) (*fsmpb.Server, error) {
	if id == "" {
		id = succession.Best(h.askVoters(ctx))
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

// askVoters returns fresh reports of the other voters. It first notes this node's own report and waits for one tick, so that a healthy
// voter has time to reach the noted indexes.
func (h *handover) askVoters(ctx context.Context) vitals.Entries {
	own := h.own()
	others, _ := h.members.otherVoters()
	if len(others) == 0 || !sleep.For(ctx, succession.Tick) {
		return nil
	}
	asked := h.peers.newInquiry()
	asked.Ask(own, others...)
	asked.Await(ctx, func() bool { return asked.Entries(others...).AllAsked() })
	return asked.Entries(others...).Running()
}

// awaitLog waits until the successor has every entry that this node's log holds now.
//
// It returns refusal.NoLeader if this node has been deposed, which ends the transfer. Raft obeys a request to campaign from any sender
// and in any term. So if a deposed node still sent that request, the successor's election would depose the next leader.
func (h *handover) awaitLog(ctx context.Context, timeout time.Duration, own leadership, to *fsmpb.Server) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	index, why := own.raft.LastIndex(), "is unreachable; start it, or choose another voter"
	for {
		status, err := h.peers.Status(ctx, to.GetId(), to.GetAddress())
		if own.isOver() || status.GetTerm() > own.term { // a leader that waits for its disk may not know of a newer term yet
			return refusal.NoLeader
		}
		if err == nil && status.GetLastIndex() >= index {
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

// handOver tells the successor to campaign, and waits until this node's term as leader is over. It compares terms as well as raft's
// state, because the successor may hand leadership back within moments. This node then leads again, but in a later term.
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
