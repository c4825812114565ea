package client

import (
	"context"
	"crypto/tls"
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
	own := c.separate(&node{addr: addr})
	defer own.disconnect()
	l, err := own.connect(ctx, own.members.node(), protoGRPC, c.cfg.Timeout)
	if err != nil {
		return NodeStatus{}, fromStatus(err)
	}
	status, err := hexrv1.NewClusterClient(l).Status(withTrace(ctx), &hexrv1.StatusRequest{})
	if err != nil {
		return NodeStatus{}, fromStatus(err)
	}
	return NodeStatus{status, l.Conn.(*tls.Conn).ConnectionState().PeerCertificates[0].NotAfter}, nil
}
