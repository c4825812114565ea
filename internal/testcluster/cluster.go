package testcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/server"
)

// Cluster is nodes in the test's own process. They are named n1, n2 and so on; methods that
// take names of nodes mean all where none is named.
type Cluster struct {
	*Authority
	Operator *client.Client // of all nodes that Start started

	nodes map[string]*node
	order []string
}

type node struct {
	config server.Config
	server *server.Server // nil while it does not run
}

// Start starts so many nodes, and returns when all vote. configure may change a node's
// configuration before its first start.
func Start(t testing.TB, nodes int, configure ...func(id string, c *server.Config)) *Cluster {
	t.Helper()
	c := New(t)
	for i := range nodes {
		id := fmt.Sprintf("n%d", i+1)
		c.Add(id, configure...)
		if i == 0 {
			c.Operator = c.Begin(id)
			continue
		}
		c.Invite(id)
		c.StartNode(id)
	}
	c.Operator = c.Client("/hexr/operator/ann")
	Until(t, "all nodes to vote", func() bool {
		m, err := c.Operator.Members(t.Context())
		return err == nil && int(m.GetVoters()) == nodes
	})
	return c
}

// New has an authority, and no nodes yet.
func New(t testing.TB) *Cluster {
	t.Helper()
	return &Cluster{Authority: NewAuthority(t), nodes: map[string]*node{}}
}

// In is the same cluster for a subtest.
func (c *Cluster) In(t testing.TB) *Cluster {
	authority, own := *c.Authority, *c
	authority.t, own.Authority = t, &authority
	return &own
}

// Add configures a node, and does not start it.
func (c *Cluster) Add(id string, configure ...func(id string, c *server.Config)) *server.Config {
	c.t.Helper()
	if c.nodes[id] != nil {
		c.t.Fatalf("there is a node %s", id)
	}
	n := &node{config: server.Config{
		DataDir: filepath.Join(c.Dir, id), Unseal: []string{"file:" + filepath.Join(c.Dir, id+".key")}, TokenFile: filepath.Join(c.Dir, id+".token"),
		Bind: FreeAddress(c.t), Join: c.Addresses(), AdminSocket: filepath.Join(shortDir(c.t), "admin.sock"),
		Identity: identity.Config{Socket: c.Socket("/hexr/node/"+id, time.Hour)},
	}}
	for _, change := range configure {
		change(id, &n.config)
	}
	c.nodes[id], c.order = n, append(c.order, id)
	c.t.Cleanup(func() { c.Stop(id) }) // before what configure made is undone
	return &n.config
}

// Begin starts a node with an empty directory, and makes it the first of a cluster. It
// returns a client of the operator who did that.
func (c *Cluster) Begin(id string) *client.Client {
	c.t.Helper()
	op := c.Client("/hexr/operator/ann", id)
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	asked := make(chan error, 1)
	go func() {
		err := op.Init(ctx, &hexrv1.InitRequest{})
		if err != nil {
			cancel()
		}
		asked <- err
	}()
	s, err := server.Open(ctx, c.nodes[id].config)
	if err != nil {
		cancel()
	}
	c.nodes[id].server = s
	if err := errors.Join(err, <-asked); err != nil {
		c.t.Fatal(err)
	}
	Until(c.t, "the cluster to begin", func() bool {
		st, err := op.Status(c.t.Context())
		return err == nil && st.GetReady()
	})
	return op
}

// Join adds a node to the cluster.
func (c *Cluster) Join(id string) {
	c.t.Helper()
	c.Add(id)
	c.Invite(id)
	c.StartNode(id)
}

// Invite gives a node its join token.
func (c *Cluster) Invite(id string) {
	c.t.Helper()
	token, err := c.Operator.CreateToken(c.t.Context(), id, time.Hour)
	if err := errors.Join(err, os.WriteFile(c.Config(id).TokenFile, []byte(token.GetToken()+"\n"), 0o600)); err != nil {
		c.t.Fatal(err)
	}
}

// StartNode starts a node that was stopped, or was added and has its token.
func (c *Cluster) StartNode(id string) {
	c.t.Helper()
	s, err := server.Open(c.t.Context(), c.nodes[id].config)
	if err != nil {
		c.t.Fatalf("%s: %v", id, err)
	}
	c.nodes[id].server = s
}

// Stop ends a node in good order. One that does not run stays as it is.
func (c *Cluster) Stop(id string) {
	c.t.Helper()
	n := c.nodes[id]
	if n.server == nil {
		return
	}
	if err := n.server.Close(context.WithoutCancel(c.t.Context())); err != nil {
		c.t.Errorf("%s: %v", id, err)
	}
	n.server = nil
}

// Config of a node, for its next start.
func (c *Cluster) Config(id string) *server.Config { return &c.nodes[id].config }

// Server is a node that runs.
func (c *Cluster) Server(id string) *server.Server { return c.nodes[id].server }

// Addr is where the first node listens.
func (c *Cluster) Addr() string { return c.nodes[c.order[0]].config.Bind }

// Addresses of nodes.
func (c *Cluster) Addresses(nodes ...string) []string {
	if len(nodes) == 0 {
		nodes = c.order
	}
	addrs := make([]string, 0, len(nodes))
	for _, id := range nodes {
		addrs = append(addrs, c.nodes[id].config.Bind)
	}
	return addrs
}

// Leader is the node that leads.
func (c *Cluster) Leader() string {
	c.t.Helper()
	leader := ""
	Until(c.t, "a leader", func() bool {
		m, err := c.Operator.Members(c.t.Context())
		leader = m.GetLeader()
		return err == nil && leader != ""
	})
	return leader
}

// ports of nodes that are started again where they were: tests run at the same time.
var ports = dev.NewPorts()

// FreeAddress is a loopback address that no other test gets.
func FreeAddress(t testing.TB) string {
	t.Helper()
	addr, err := ports.Free(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return addr
}
