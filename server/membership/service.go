package membership

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// Service does what other nodes ask a member for. Any member admits nodes; the rest only the
// leader does.
type Service struct {
	Config
	// RecordFor puts an access through the log in the name of a node that calls this one: its SVID must be valid.
	RecordFor func(context.Context, cluster.Peer, *fsmpb.Access) error
	Epoch     func() cluster.Epoch // this node's
	// TokenHash is the hash by which the log knows a join token.
	TokenHash  func(token string) ([32]byte, error)
	ExportKeys func() ([]byte, error)
}

// Join admits the node that calls. The log decides it, and consumes the node's token; the
// release of the keyring is on record before the keyring leaves.
func (s Service) Join(ctx context.Context, from cluster.Peer, req *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error) {
	if err := s.checkLevel(req); err != nil {
		return nil, err
	}
	join := &fsmpb.Join{Address: req.GetAddress(), AuditKey: from.AuditKey}
	if len(req.GetToken()) > 0 {
		hash, err := s.TokenHash(string(req.GetToken()))
		if err != nil {
			return nil, refusal.Denied.With(err.Error())
		}
		join.TokenHash = hash[:]
	}
	if err := resolve(ctx, req.GetAddress()); err != nil {
		return nil, refusal.Denied.With("the cluster cannot resolve the joining node's address: set --advertise")
	}
	if err := s.checkAddressFree(from.Node, req.GetAddress()); err != nil { // else it would be a member that never enters raft
		return nil, err
	}
	var err error
	if join.Replaces, err = s.checkReplacement(ctx, from.Node); err != nil { // last, so that it is fresh when the log decides
		return nil, err
	}
	if err := s.RecordFor(ctx, from, &fsmpb.Access{Op: &fsmpb.Access_Join{Join: join}}); err != nil {
		return nil, err
	}
	if err := s.checkLevel(req); err != nil { // again, now that this node has applied all that came before the join
		return nil, err
	}
	if err := s.RecordFor(ctx, from, &fsmpb.Access{Op: &fsmpb.Access_KeyRelease{KeyRelease: &fsmpb.KeyRelease{AuditKey: from.AuditKey}}}); err != nil {
		return nil, err
	}
	keys, err := s.ExportKeys()
	if err != nil {
		return nil, fmt.Errorf("export keyring: %w", err)
	}
	st := s.Store.State()
	return &clusterpb.JoinResponse{Epoch: s.Epoch().Bytes(), Keyring: keys, Members: MembersOf(st), Index: st.Index}, nil
}

// checkLevel refuses a node that could not apply the cluster's log.
func (s Service) checkLevel(req *clusterpb.JoinRequest) error {
	if level := s.Store.State().Level; req.GetMaxLevel() < level {
		return refusal.UpgradeNeeded.With(fmt.Sprintf(
			"the cluster is at feature level %d, and the joining node supports up to %d: upgrade hexrd on it", level, req.GetMaxLevel()))
	}
	return nil
}

// resolve fails if this node could not dial that address.
func resolve(ctx context.Context, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	_, err1 := net.DefaultResolver.LookupHost(ctx, host)
	_, err2 := net.DefaultResolver.LookupPort(ctx, "tcp", port)
	return errors.Join(err1, err2)
}

// Enter adds an admitted node to raft's configuration, as a non-voter. The node's log is empty. If a voter has the same ID, that
// is the node's lost disk, and Enter removes it first so that it no longer counts towards the quorum.
func (s Service) Enter(ctx context.Context, from cluster.Peer, req *clusterpb.EnterRequest) error {
	if err := s.Replica.CatchUp(ctx); err != nil { // only the leader knows for certain
		return err
	}
	if err := s.checkAdmitted(from); err != nil {
		return err
	}
	if err := s.checkAddressFree(from.Node, req.GetAddress()); err != nil {
		return err
	}
	for _, srv := range s.Replica.Servers() {
		if srv.GetId() != from.Node || !srv.GetVoter() && srv.GetAddress() == req.GetAddress() {
			continue
		}
		if _, err := s.CheckRemoval(ctx, from.Node); err != nil {
			return err
		}
		if err := s.Replica.RemoveServer(ctx, from.Node); err != nil {
			return err
		}
	}
	if err := s.checkAdmitted(from); err != nil { // an operator may have removed it meanwhile
		return err
	}
	return s.Replica.AddNonvoter(ctx, from.Node, req.GetAddress())
}

// checkAddressFree refuses a node that has another member's address. The node tries again, so it gets in once that member is removed.
func (s Service) checkAddressFree(id, addr string) error {
	if other := s.memberAt(addr); other != "" && other != id {
		return refusal.NotYet.With(fmt.Sprintf("member %s already has this node's address: if it is gone, run `hexrd members remove %[1]s`; otherwise set --advertise", other))
	}
	return nil
}

func (s Service) checkAdmitted(from cluster.Peer) error {
	if !s.Store.State().HasDisk(from.Node, from.AuditKey) {
		return refusal.Denied.With("the node was not admitted: join with a token")
	}
	return nil
}

// Change changes raft's configuration. Removals were decided in the log before.
func (s Service) Change(ctx context.Context, from string, req *clusterpb.ChangeRequest) error {
	switch req.GetKind() {
	case clusterpb.ChangeRequest_KIND_REMOVE:
		return s.removeServer(ctx, req.GetNodeId())
	case clusterpb.ChangeRequest_KIND_TRANSFER:
		return s.Replica.Transfer(ctx, req.GetNodeId())
	case clusterpb.ChangeRequest_KIND_ADDRESS:
		return s.move(ctx, from, req)
	default:
		return refusal.Denied.With("unknown change")
	}
}

// memberAt returns the ID that raft's configuration has at an address; empty: none.
func (s Service) memberAt(addr string) string {
	for _, srv := range s.Replica.Servers() {
		if srv.GetAddress() == addr {
			return srv.GetId()
		}
	}
	return ""
}

// removeServer takes a node out of raft's configuration, unless the log has it as a member.
//
// A leader does not take itself out, but hands over and names the new leader. If it lost the others just after it had stored such
// a configuration, raft would not let it stand for election, and its longer log would make it refuse them its vote.
func (s Service) removeServer(ctx context.Context, id string) error {
	if err := s.Replica.CatchUp(ctx); err != nil { // a new leader may not have applied the removal yet
		return err
	}
	if s.Store.State().IsMember(id) {
		return refusal.Denied.With("the removal is not in the log")
	}
	if id == s.NodeID {
		if err := s.Replica.Transfer(ctx, ""); err != nil {
			return refusal.NotYet.With(err.Error()) // the removal is decided, so the caller must try again
		}
		return refusal.NotLeader(s.Replica.Leader())
	}
	return s.Replica.RemoveServer(ctx, id)
}
