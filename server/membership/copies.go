package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// A cloned machine has the SVID and the audit key of the original. If both took part in raft, two quorums could have no disk in
// common, and one would undo the writes of the other. Two rules prevent that:
//
//   - A process does not take part while another one with its disk answers at the member's address.
//   - The original may be paused or cut off, so that the copy moves in. From feature level 3, the log records the time of that
//     move. It is a fencing token: nodes refuse a copy that introduces itself without it.

// leaderCheckInterval is how often a leader makes sure that its followers reach it, and not a copy.
const leaderCheckInterval = 2 * time.Second

// CheckCopies returns refusal.OtherCopy if this node must not start raft.
func (s Self) CheckCopies(ctx context.Context) error {
	if s.isFenced() {
		return refusal.OtherCopy
	}
	for _, srv := range s.Replica.Servers() {
		if srv.GetId() == s.NodeID {
			return s.checkOnlyCopy(ctx, srv.GetAddress(), s.AuditKey, s.Process)
		}
	}
	return nil
}

// checkOnlyCopy fails if a process other than this one answers at an address with the same disk. A cluster's only node is
// exempt, because it shares no quorum with its copies.
func (c Config) checkOnlyCopy(ctx context.Context, addr string, auditKey []byte, process string) error {
	if len(c.Replica.Servers()) < 2 {
		return nil
	}
	a := cluster.AskAll(ctx, []*fsmpb.Server{{Address: addr}}, c.askStatus)[0] // with an ID, the Locator could redirect the call
	if a.Err != nil || !bytes.Equal(a.Value.GetAuditKey(), auditKey) || a.Value.GetProcess() == process {
		return nil
	}
	return refusal.OtherCopy.With(fmt.Sprintf("another copy of this node is running at %s. To move the node, stop it there first, and then copy its "+
		"data directory. To add a node, give it a node ID of its own and an empty data directory, and run `hexrd join`", addr))
}

// Fenced reports whether this node knows that another copy of the peer's disk has moved into its seat.
func (m *Members) Fenced(p cluster.Peer) bool {
	return m.isOpen() && p.Moves.Lack(m.replica.MovedAt(p.AuditKey))
}

func (s Self) isFenced() bool { return s.Moves.Lack(s.Replica.MovedAt(s.AuditKey)) }

// WatchFence returns refusal.OtherCopy once this node applies the move of another copy of its disk, and nil when ctx ends. The
// node may have helped to commit that move, so it can't wait for the others to refuse it.
func (s Self) WatchFence(ctx context.Context) error {
	for {
		changed := s.Store.Changed()
		if s.isFenced() {
			return refusal.OtherCopy
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// WatchAddress returns refusal.OtherCopy once this node leads and a follower finds another copy at its address, and nil when ctx
// ends. A leader dials its followers, so it keeps leading even if nobody can dial it. It can't check the address itself, because a
// machine often resolves its own name to loopback.
func (s Self) WatchAddress(ctx context.Context) error {
	isRefusedBy := func(ctx context.Context, srv *fsmpb.Server) (refused bool, err error) {
		if srv.GetId() != s.NodeID {
			err = s.Peers.Change(ctx, srv.GetId(), srv.GetAddress(), s.announcement())
		}
		return errors.Is(err, refusal.OtherCopy), err
	}
	for sleep.For(ctx, leaderCheckInterval) {
		if !s.Replica.Leads() {
			continue
		}
		for _, a := range cluster.AskAll(ctx, s.Replica.Servers(), isRefusedBy) {
			if a.Value {
				return a.Err
			}
		}
	}
	return nil
}
