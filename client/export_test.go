package client

import (
	"context"
	"net"
	"slices"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Known is the addresses that the client calls.
func Known(c *Client) (addrs []string) {
	c.members.mu.Lock()
	defer c.members.mu.Unlock()
	for _, n := range slices.Concat(c.members.given, c.members.learned) {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// AskMembers has the client ask where the members are, as it does by itself each minute.
func AskMembers(ctx context.Context, c *Client) { _ = c.refreshMembers(ctx) }

// WithResolver has the client look host names up there.
func WithResolver(c Config, r *net.Resolver) Config {
	c.lookupHost = r.LookupIPAddr
	return c
}

// WithNetwork replaces the client's lookups and TCP connections.
func WithNetwork(c Config, lookUp func(context.Context, string) ([]net.IPAddr, error), dial func(context.Context, string, string) (net.Conn, error)) Config {
	c.lookupHost, c.dialContext = lookUp, dial
	return c
}

// Renewed reports whether the client would close the connections that it made with old.
func Renewed(c *Client, old *x509svid.SVID) bool { return renewed(c.source, old) }

// Leave moves the client to its next node, as a failed call does.
func Leave(c *Client) { c.members.leave(c.members.node()) }

// LoseSession breaks the current session, as a node would.
func LoseSession(c *Client) {
	n := c.members.node()
	n.mu.Lock()
	s, end := n.session, n.endSession
	n.mu.Unlock()
	if s != nil {
		end()
		<-s.ended
	}
}

// CountRefusals makes a call, and reports how many of its tries were blocked.
func CountRefusals(ctx context.Context, c *Client) (refusals int, err error) {
	_, err = call(ctx, c, func(ctx context.Context, n grpc.ClientConnInterface) (any, error) {
		resp, err := hexrv1.NewVaultClient(n).Get(ctx, &hexrv1.GetRequest{Path: "k"})
		if reasonOf(fromStatus(err)) == "BLOCKED" {
			refusals++
		}
		return resp, err
	})
	return refusals, err
}
