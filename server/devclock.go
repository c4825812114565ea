package server

import (
	"context"
	"net/netip"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/node"
)

// devClock keeps a dev cluster working after its machine's clock was set back. The log's time never goes back, so the rules would
// find every new SVID expired.
//
// Other clusters must not do this. There the log's time is what keeps a node with a slow clock from accepting expired SVIDs.
type devClock struct {
	node *node.Node
	on   bool
}

// isDev reports whether the node runs as in a dev cluster, whose nodes and callers share one clock.
func (c Config) isDev() bool {
	address, _ := netip.ParseAddrPort(c.advertise())
	return c.AutoUpgrade && address.Addr().IsLoopback()
}

// lead returns how many nanoseconds a dev cluster's log is ahead of now, or 0.
func (c devClock) lead(now func() time.Time) int64 {
	if !c.on {
		return 0
	}
	if lead := c.node.Store().State().Time - now().UnixNano(); lead > int64(node.MaxClockOffset) {
		return lead
	}
	return 0
}

// Do is Node.Do. It converts the callers' expiry to the log's time, and the times of granted credentials back. So each credential
// lasts as long by the machine's clock as it otherwise would.
func (c devClock) Do(ctx context.Context, accesses []*fsmpb.Access) ([]*fsmpb.Result, uint64, error) {
	lead := c.lead(time.Now)
	if lead == 0 {
		return c.node.Do(ctx, accesses)
	}
	for _, a := range accesses {
		if a.Expires != 0 {
			a.Expires += lead
		}
	}
	results, index, err := c.node.Do(ctx, accesses)
	for _, r := range results {
		if grant := r.GetSvidGrant(); grant != nil {
			grant.Expires -= lead
		}
		if r.GetTokenGrant() != nil {
			r.Time -= lead
		}
	}
	return results, index, err
}

// warnings names what Do cannot repair.
func (c devClock) warnings() []string {
	if c.lead(fault.Now) == 0 {
		return nil
	}
	return []string{"this machine's clock was set back, so the cluster's time stands still until " +
		time.Unix(0, c.node.Store().State().Time).UTC().Format(time.RFC3339) +
		": keys keep working, but audit rows carry that time, no secret or lease expires, and no limit starts a new window"}
}
