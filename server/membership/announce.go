package membership

import (
	"context"
	"errors"
	"strings"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// AnnounceAddress tells the leader where this node is, at every start. The node's own log can't say whether that is
// news: the leader sends the entry with a wrong address to that address. The node can reach the others all the same.
//
// It announces again whenever the node has no leader, until ctx ends: the leader may be talking to a copy of this node instead.
func (c Changes) AnnounceAddress(ctx context.Context) {
	select {
	case <-c.Replica.Started():
	case <-ctx.Done():
		return
	}
	for announced := false; ctx.Err() == nil; sleep.For(ctx, retryPause) {
		if leader, _ := c.Replica.Leader(); announced && leader != "" {
			continue
		}
		err := c.announce(ctx)
		if errors.Is(err, refusal.OtherCopy) && c.Fail != nil {
			c.Fail(err)
			return
		}
		if announced = err == nil; announced {
			c.Logger.Debug("the leader has this node's address")
		}
	}
}

func (l Local) announcement() *clusterpb.ChangeRequest {
	return &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_ADDRESS, Address: l.Address, Moves: l.Moves, Process: l.Process}
}

// announce returns nil if the leader has this node's address now.
func (c Changes) announce(ctx context.Context) error {
	req := c.announcement()
	if c.Replica.Leads() {
		return c.Own.Change(ctx, c.NodeID, req)
	}
	ask := func(id, addr string) error { return c.Peers.Change(ctx, id, addr, req) }
	for _, srv := range c.Replica.Servers() {
		if srv.GetId() == c.NodeID {
			continue
		}
		if err := followLeader(srv.GetId(), srv.GetAddress(), ask); err == nil || errors.Is(err, refusal.OtherCopy) {
			return err
		}
	}
	return refusal.NoLeader
}

// move gives the address that a member announces to the log and to raft, where they lack it. After a recovery only raft has it.
func (s Service) move(ctx context.Context, id string, req *clusterpb.ChangeRequest) error {
	if leader, _ := s.Replica.Leader(); leader == id && id != s.NodeID { // see WatchAddress
		if err := s.checkOnlyCopy(ctx, req.GetAddress(), s.Store.State().Member(id).GetAuditKey(), req.GetProcess()); err != nil {
			return err
		}
	}
	if err := s.Replica.CatchUp(ctx); err != nil { // a new leader may not have applied the address yet
		return err
	}
	st := s.Store.State()
	m, moves := st.Member(id), cluster.Moves(req.GetMoves())
	if moves.Lack(m.GetMovedAt()) {
		return refusal.OtherCopy
	}
	if err := s.checkOnlyCopy(ctx, m.GetAddress(), m.GetAuditKey(), req.GetProcess()); err != nil {
		return err
	}
	announce := &fsmpb.MemberAnnounce{Address: req.GetAddress()}
	if st.Level >= 3 && moves.Last() > 0 {
		announce.MovedAt, announce.Follows, announce.AuditKey = moves.Last(), m.GetMovedAt(), m.GetAuditKey()
	}
	if m = s.Store.State().Member(id); m.GetAddress() != announce.Address || m.GetMovedAt() != announce.MovedAt { // as it is after that wait
		if err := s.Record(ctx, id, &fsmpb.Access{Op: &fsmpb.Access_MemberAnnounce{MemberAnnounce: announce}}); err != nil {
			return err
		}
		s.Logger.Info("a member has announced a new address", "node", id)
		// One more entry tells a majority that the move is committed, so that they fence the earlier copy before this one counts.
		if err := s.Replica.CatchUp(ctx); err != nil {
			return err
		}
	}
	return s.moveInRaft(ctx, id, req.GetAddress())
}

func (s Service) moveInRaft(ctx context.Context, id, addr string) error {
	switch s.memberAt(addr) {
	case id:
		return nil
	case "":
		return s.Replica.UpdateAddress(ctx, id, addr)
	}
	// Raft refuses two members at one address, so two that swap theirs would wait for each other. Until the other one
	// has moved, this one gets its address with a 0 before the port. It can be dialled there, and its old address is free.
	port := strings.LastIndex(addr, ":") + 1
	if alias := addr[:port] + "0" + addr[port:]; s.memberAt(alias) != id {
		if err := s.Replica.UpdateAddress(ctx, id, alias); err != nil {
			return err
		}
	}
	return refusal.NotYet
}
