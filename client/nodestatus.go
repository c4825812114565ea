package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// NodeStatus is what one node says of itself.
type NodeStatus struct {
	*hexrv1.StatusResponse
	CertificateEnds time.Time // of the certificate that the node shows now
}

// NodeStatus asks the node at addr and no other, over a connection of its own. It does not try again.
func (c *Client) NodeStatus(ctx context.Context, addr string) (NodeStatus, error) {
	own := newBudget(&pacer{}, dialTimeout) // other nodes that hang must not make this one look down
	dial := c.newHost(addr, alpnGRPC, own).dial
	var ends atomic.Pointer[time.Time]
	n, err := newNode(c.ctx, addr, func(ctx context.Context) (net.Conn, error) {
		conn, err := dial(ctx)
		if secured, ok := conn.(*tls.Conn); ok {
			ends.Store(&secured.ConnectionState().PeerCertificates[0].NotAfter)
		}
		return conn, err
	}, nil) // Status needs no session
	if err != nil {
		return NodeStatus{}, err
	}
	status, err := hexrv1.NewClusterClient(n).Status(ctx, &hexrv1.StatusRequest{})
	if err := errors.Join(fromStatus(err), n.Close()); err != nil {
		return NodeStatus{}, err
	}
	return NodeStatus{status, *ends.Load()}, nil
}
