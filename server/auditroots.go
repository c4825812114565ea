package server

import (
	"bytes"
	"context"
	"fmt"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node"
)

// auditRoots compares the members' audit trees: `hexrd audit verify` asks all of them for
// their roots.
type auditRoots struct {
	nodeID string
	node   *node.Node
	peers  *cluster.Peers
}

// Root is the root of this node's tree when it had that many rows.
func (r auditRoots) Root(size uint64) ([]byte, error) {
	if size > r.node.Store().State().Size {
		return nil, refusal.NotYet.With("this node's audit log has not caught up yet: retry, or try another node")
	}
	root, err := r.node.Store().Root(size)
	if err != nil {
		return nil, fmt.Errorf("audit root: %w", err)
	}
	return root[:], nil
}

// VerifyHeader has the roots of all members at the size, and at earlier ones that the rows from first on give.
func (r auditRoots) VerifyHeader(ctx context.Context, first, size uint64, earlier []uint64) (*hexrv1.VerifyHeader, error) {
	before, err := r.node.Store().Tree(first)
	if err != nil {
		return nil, err
	}
	sizes := []uint64{size}
	for _, n := range earlier {
		if n > 0 && n >= first && n < size {
			sizes = append(sizes, n)
		}
	}
	st := r.node.Store().State()
	return &hexrv1.VerifyHeader{
		ClusterId: st.ClusterID[:], Size: size, First: first, Range: before.Hashes(), Roots: r.roots(ctx, sizes), Members: memberKeys(st.EveryJoin()),
	}, nil
}

func memberKeys(members []*fsmpb.Member) []*hexrv1.MemberKey {
	out := make([]*hexrv1.MemberKey, 0, len(members))
	for _, m := range members {
		k := &hexrv1.MemberKey{Node: m.GetId(), AuditKey: m.GetAuditKey(), JoinedRow: m.GetJoinedRow()}
		if m.GetRemoved() {
			removed := m.GetRemovedRow()
			k.RemovedRow = &removed
		}
		out = append(out, k)
	}
	return out
}

// roots asks every member for its root at each size.
func (r auditRoots) roots(ctx context.Context, sizes []uint64) []*hexrv1.NodeRoot {
	var roots []*hexrv1.NodeRoot
	for _, size := range sizes {
		for _, a := range cluster.AskAll(ctx, r.node.Store().State().Configuration.GetServers(), func(ctx context.Context, srv *fsmpb.Server) ([]byte, error) {
			return r.rootOf(ctx, srv, size)
		}) {
			root := &hexrv1.NodeRoot{Node: a.Member.GetId(), Size: size, Root: bytes.Clone(a.Value)}
			if a.Err != nil {
				root.Error = "the node did not give its root"
			}
			roots = append(roots, root)
		}
	}
	return roots
}

// rootOf asks again until ctx ends: a member may be some rows behind.
func (r auditRoots) rootOf(ctx context.Context, srv *fsmpb.Server, size uint64) ([]byte, error) {
	if srv.GetId() == r.nodeID {
		return r.Root(size)
	}
	for {
		root, err := r.peers.Root(ctx, srv.GetId(), srv.GetAddress(), size)
		if err == nil || !sleep.For(ctx, 20*time.Millisecond) {
			return root, err
		}
	}
}
