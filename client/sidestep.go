package client

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	// calmWait is how long a node may take to connect and answer, to count as calm. An overloaded node makes handshakes wait, and
	// spends nothing on one whose client has left. It is below slowHandshake, so that the pacer does not count those.
	calmWait = 700 * time.Millisecond
	// searchEvery is how often the client looks for a calm node while one node sheds.
	searchEvery = 30 * time.Second
)

// sidestep moves the call to a calm node if its own node sheds, and reports whether it did. A call tries each node only once.
//
// If all nodes shed, the client must stay where it is. Its calls would otherwise wait for handshakes, which cost the nodes more
// than the calls do.
func (r *route) sidestep(ctx context.Context, last error) bool {
	if reasonOf(last) != reasonShedding {
		return false
	}
	r.shedding = append(r.shedding, r.node)
	r.client.leaveShedding(ctx, r.node)
	r.node = r.client.members.node()
	return !slices.Contains(r.shedding, r.node)
}

// leaveShedding sends the client's calls to the first other node that is calm, if there is one. Concurrent calls share one search.
func (c *Client) leaveShedding(ctx context.Context, n *node) {
	select {
	case n.searching <- struct{}{}:
		defer func() { <-n.searching }()
	case <-ctx.Done():
		return
	}
	if time.Since(n.searchedAt) < searchEvery {
		return
	}
	for _, other := range c.members.others(n) {
		if isCalm(ctx, other) {
			c.members.startAt(other.addr)
			break
		}
		other.closeIdle()
	}
	if ctx.Err() == nil { // otherwise it has learned nothing
		n.searchedAt = time.Now()
	}
}

func isCalm(ctx context.Context, n *node) bool {
	status, err := attempt(ctx, calmWait, n, func(ctx context.Context, to grpc.ClientConnInterface) (*hexrv1.StatusResponse, error) {
		return hexrv1.NewClusterClient(to).Status(ctx, &hexrv1.StatusRequest{})
	})
	return err == nil && status.GetReady() && !status.GetBacklog()
}
