package membership

import (
	"context"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// AnnounceAddress tells the leader where this node is, at every start. The node's own log can't say whether that is
// news: the leader sends the entry with a wrong address to that address. The node can reach the others all the same.
func (c Changes) AnnounceAddress(ctx context.Context) {
	select {
	case <-c.Replica.Started():
	case <-ctx.Done():
		return
	}
	for !c.announce(ctx) {
		if !sleep.For(ctx, retryPause) {
			return
		}
	}
}

// announce reports whether the leader has this node's address now.
func (c Changes) announce(ctx context.Context) bool {
	req := &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_ADDRESS, Address: c.Address}
	if c.Replica.Leads() {
		return c.Own.Change(ctx, c.NodeID, req) == nil
	}
	ask := func(id, addr string) error { return c.Peers.Change(ctx, id, addr, req) }
	for _, srv := range c.Replica.Servers() {
		if srv.GetId() != c.NodeID && followLeader(srv.GetId(), srv.GetAddress(), ask) == nil {
			return true
		}
	}
	return false
}
