package testcluster

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const (
	callTimeout = time.Minute
	callRetries = 1000
	untilLimit  = 3 * time.Minute
	untilPoll   = 20 * time.Millisecond
)

// Client of all nodes, or of those alone that are named, with an identity. It tries again for as long as
// an election on a busy machine takes.
func (c *Cluster) Client(path string, nodes ...string) *client.Client {
	c.t.Helper()
	return c.Dial(path, client.Config{Addrs: c.Addresses(nodes...), OnlyAddrs: len(nodes) > 0, Timeout: callTimeout, Retries: callRetries})
}

// Dial is a client with an identity and this configuration, of all nodes if it names none.
func (c *Cluster) Dial(path string, cfg client.Config) *client.Client {
	c.t.Helper()
	if cfg.Socket = c.Socket(path, time.Hour); cfg.Addrs == nil {
		cfg.Addrs = c.Addresses()
	}
	return Dial(c.t, cfg)
}

// Dial is a client with this configuration alone. It is closed when the test ends.
func Dial(t testing.TB, cfg client.Config) *client.Client {
	t.Helper()
	cl, err := client.Dial(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// GRPC is a connection to the first node, with an identity.
func (c *Cluster) GRPC(path string, options ...grpc.DialOption) *grpc.ClientConn {
	c.t.Helper()
	conn, err := grpc.NewClient(c.Addr(), append(options, grpc.WithTransportCredentials(credentials.NewTLS(c.TLS(path))))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// Granted are the audit rows of an operation where it was granted.
func (c *Cluster) Granted(operation string) (rows []*hexrv1.AuditRow) {
	c.t.Helper()
	for r, err := range c.Operator.AuditQuery(c.t.Context(), &hexrv1.QueryRequest{Operation: operation, Outcome: "granted", PageSize: 1000}) {
		if err != nil {
			c.t.Fatal(err)
		}
		rows = append(rows, r)
	}
	return rows
}

// Metrics are what a node says on its admin socket.
func (c *Cluster) Metrics(id string) string {
	c.t.Helper()
	text, err := unixsocket.Get(c.t.Context(), c.Config(id).AdminSocket, "/metrics")
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}

// Until waits for a condition, for at most three minutes.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), untilLimit)
	defer cancel()
	tick := time.NewTicker(untilPoll)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("waited in vain for %s", what)
		}
	}
}
