package client

import (
	"context"
	"net"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

// presented is what the certificate file held when each of a node's connections was dialled. Without files, both are nil.
type presented struct{ channel, session *x509svid.SVID }

func (n *node) presented() presented {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.svids
}

// recordSVIDs makes the node's dialers keep n.svids up to date.
func (n *node) recordSVIDs(src files) {
	recording := func(dial dialer, into **x509svid.SVID) dialer {
		return func(ctx context.Context) (net.Conn, error) {
			svid, _ := src.GetX509SVID() // dial explains a failure
			n.mu.Lock()
			*into = svid
			n.mu.Unlock()
			return dial(ctx)
		}
	}
	n.dialGRPC, n.dial = recording(n.dialGRPC, &n.svids.channel), recording(n.dial, &n.svids.session)
}

// reconnectIfRenewed reports whether err refuses a certificate that has been replaced in its file. The next try then presents the new
// one. before is n.presented() from the start of the try, since a concurrent call may have reconnected already.
func (c *Client) reconnectIfRenewed(n *node, before presented, err error) bool {
	refused := reasonOf(err) == "NO_IDENTITY" || reasonOf(err) == "BLOCKED"
	src, inFiles := c.source.(files)
	if !refused || !inFiles {
		return false
	}
	current, err := src.GetX509SVID()
	if err != nil {
		return false
	}
	outdated := func(old *x509svid.SVID) bool { return old != nil && renews(current, old, src) }
	return n.disconnect(outdated) || outdated(before.channel) || outdated(before.session)
}

// disconnect closes the connections with an outdated certificate, and reports whether there were any. Their calls get retriable errors.
func (n *node) disconnect(outdated func(*x509svid.SVID) bool) bool {
	old := n.presented()
	channelOutdated, sessionOutdated := outdated(old.channel), outdated(old.session) // this reads files, so it precedes the lock
	n.mu.Lock()
	defer n.mu.Unlock()
	if channelOutdated && n.svids.channel == old.channel {
		if ch := n.channel; ch != nil {
			n.running.Go(func() { _ = ch.Close() })
		}
		n.channel, n.svids.channel = nil, nil
	}
	if sessionOutdated && n.svids.session == old.session {
		n.endSession()
		n.session, n.svids.session = nil, nil
	}
	return channelOutdated || sessionOutdated
}
