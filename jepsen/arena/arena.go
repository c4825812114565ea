package arena

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/network"
)

const (
	// TrustDomain of every cluster under test.
	TrustDomain = "jepsen.hexr.cloud"

	port          = 7443
	startLimit    = 60 * time.Second
	tokenLife     = 10 * time.Minute
	defaultSVID   = time.Hour
	operatorAsked = 5 * time.Second
)

// Config of a Cluster.
type Config struct {
	Dir      string // of data and logs
	Program  string // the hexrd binary
	Old      string // an earlier hexrd binary that nodes run until they are upgraded; empty: none
	Nodes    int
	NodeArgs []string      // further flags of every node
	SVIDTTL  time.Duration // 0: 1 h
	// Network that the nodes are in; nil: loopback. The cluster does not close it.
	Network *network.Network
	// Mount puts a disk under a node's empty data directory, before its first start;
	// nil: none.
	Mount func(ctx context.Context, id, dir string) error
	// Exited is called when a node's process ends unexpectedly, or does not start again. It may be nil.
	Exited func(id string, err error)
}

// Cluster is the cluster under test. Its methods are safe for concurrent use.
type Cluster struct {
	cfg       Config
	td        spiffeid.TrustDomain
	authority *authority
	sockets   string // directory of the unix sockets; its path is short, because the kernel limits their length
	ports     *dev.Ports

	settling sync.Mutex // serialises Settle, or too many nodes would join

	mayBeRaised atomic.Bool // the feature level, beyond that of the earlier binary

	mu         sync.Mutex
	nodes      []*Node
	identities map[string]*dev.WorkloadServer
	last       int  // number of the newest node
	upgrading  bool // nodes that join from now on run the new binary
	wg         sync.WaitGroup
}

// Start brings a new cluster up, and returns when every node is healthy.
func Start(ctx context.Context, cfg Config) (*Cluster, error) {
	if cfg.SVIDTTL == 0 {
		cfg.SVIDTTL = defaultSVID
	}
	var err error
	if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil { // a node needs the absolute path of its key file
		return nil, err
	}
	c := &Cluster{cfg: cfg, ports: dev.NewPorts(), identities: map[string]*dev.WorkloadServer{}}
	if c.td, err = spiffeid.TrustDomainFromString(TrustDomain); err != nil {
		return nil, err
	}
	if c.authority, err = openAuthority(cfg.Dir, c.td); err != nil {
		return nil, err
	}
	if c.sockets, err = os.MkdirTemp("", "hxj-"); err != nil {
		return nil, fmt.Errorf("make a directory for sockets: %w", err)
	}
	for range cfg.Nodes {
		if n, err := c.Join(ctx, "", 0); err != nil {
			if n != nil && errors.Is(err, context.DeadlineExceeded) {
				n.end((*dev.Process).Quit)
			}
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// Join adds a node, and returns when it is a healthy member. An operator makes the first node begin the cluster; all
// others join with a token. The node keeps the same flags for all its starts. crashAt is the fault point at which its
// first process dies (see CrashAt), or empty. clock is the offset of its clock.
func (c *Cluster) Join(ctx context.Context, crashAt string, clock time.Duration) (*Node, error) {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	n, err := c.newNode(ctx)
	if err != nil {
		return nil, err
	}
	members := c.Addresses()
	n.args = []string{"start"}
	if len(members) > 0 {
		if n.args, err = c.joinArgs(ctx, n, members); err != nil {
			return nil, errors.Join(err, n.workload.Close())
		}
	}
	c.mu.Lock()
	c.nodes = append(c.nodes, n)
	c.mu.Unlock()
	n.CrashAt(crashAt)
	if err := errors.Join(n.SetClock(clock), n.Start()); err != nil {
		return nil, err
	}
	if len(members) == 0 {
		if err := c.begin(ctx, n); err != nil {
			return nil, err
		}
	}
	return n, n.WaitHealthy(ctx)
}

func (c *Cluster) begin(ctx context.Context, n *Node) error {
	op, err := c.operator(ctx, []string{n.Address})
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	if err := op.Init(ctx, &hexrv1.InitRequest{}); err != nil {
		return fmt.Errorf("begin a cluster on %s: %w", n.ID, err)
	}
	return nil
}

func (c *Cluster) joinArgs(ctx context.Context, n *Node, members []string) ([]string, error) {
	op, err := c.Operator(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = op.Close() }()
	token, err := op.CreateToken(ctx, n.ID, tokenLife)
	if err != nil {
		return nil, fmt.Errorf("create a join token for %s: %w", n.ID, err)
	}
	file := filepath.Join(n.dir, "join-token")
	if err := os.WriteFile(file, []byte(token.GetToken()+"\n"), 0o600); err != nil {
		return nil, err
	}
	return []string{"start", "--token-file", file, "--join", strings.Join(members, ",")}, nil
}

// Remove takes a node out of the cluster for good, as `hexrd members remove`
// does, and ends its process.
func (c *Cluster) Remove(ctx context.Context, id string) error {
	op, err := c.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	// The cluster refuses while too many other nodes are down. They will come back, so try again.
	for err = op.RemoveMember(ctx, id); errors.Is(err, client.ErrPrecondition) || errors.Is(err, client.ErrConflict); err = op.RemoveMember(ctx, id) {
		if !sleep.For(ctx, healthPause) {
			return fmt.Errorf("remove %s: %w", id, err)
		}
	}
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	if n := c.Node(id); n != nil {
		n.Abandon()
		n.forget()
	}
	return nil
}

// Operator is a client for the operator of the cluster, through any member.
func (c *Cluster) Operator(ctx context.Context) (*client.Client, error) {
	return c.operator(ctx, c.Addresses())
}

// Tell makes a node propose accesses until the log records that the node has applied more than its disk holds now. From
// then on the rollback check recognises a copy of the present disk as old.
func (c *Cluster) Tell(ctx context.Context, n *Node) error {
	op, err := c.operator(ctx, []string{n.Address})
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	before, err := op.Status(ctx)
	if err != nil {
		return err
	}
	for {
		status, err := op.Status(ctx)
		if err == nil {
			_, err = op.ListTokens(ctx)
		}
		if err != nil || status.GetApplied() > before.GetLastIndex() {
			return err
		}
		if !sleep.For(ctx, healthPause) {
			return ctx.Err()
		}
	}
}

func (c *Cluster) operator(ctx context.Context, addrs []string) (*client.Client, error) {
	socket, err := c.Identity(ctx, "/hexr/operator/jepsen")
	if err != nil {
		return nil, err
	}
	return client.Dial(ctx, client.Config{Addrs: addrs, Socket: socket, AttemptTimeout: operatorAsked, Timeout: startLimit, Retries: 100})
}

// Identity serves an identity (see dev.ParseID), and returns the address of its
// Workload API.
func (c *Cluster) Identity(ctx context.Context, id string) (string, error) {
	parsed, err := dev.ParseID(c.td, id)
	if err != nil {
		return "", err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.identities[parsed.String()]; w != nil {
		return w.Address(), nil
	}
	w, err := dev.ServeWorkload(ctx, filepath.Join(c.sockets, fmt.Sprintf("i%d", len(c.identities))), c.authority.issue(parsed, c.cfg.SVIDTTL))
	if err != nil {
		return "", err
	}
	c.identities[parsed.String()] = w
	return w.Address(), nil
}

// Members are the nodes that were not removed, in the order in which they joined.
func (c *Cluster) Members() []*Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.nodes), (*Node).Retired)
}

// Addresses of the members.
func (c *Cluster) Addresses() []string {
	var addrs []string
	for _, n := range c.Members() {
		addrs = append(addrs, n.Address)
	}
	return addrs
}

// Node by its ID, also one that was removed; nil: there is none.
func (c *Cluster) Node(id string) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// LogFiles of all nodes that there ever were, by ID.
func (c *Cluster) LogFiles() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	files := map[string]string{}
	for _, n := range c.nodes {
		files[n.ID] = n.LogFile()
	}
	return files
}

// Leader returns the leader according to the first node that answers, or nil if none is known.
func (c *Cluster) Leader(ctx context.Context) *Node {
	ctx, cancel := context.WithTimeout(ctx, operatorAsked)
	defer cancel()
	op, err := c.Operator(ctx)
	if err != nil {
		return nil
	}
	defer func() { _ = op.Close() }()
	st, err := op.Status(ctx)
	if err != nil || st.GetLeader() == "" {
		return nil
	}
	return c.Node(st.GetLeader())
}

// Close ends all processes, waits for them, and removes the sockets.
func (c *Cluster) Close() error {
	c.mu.Lock()
	nodes := slices.Clone(c.nodes)
	c.mu.Unlock()
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(n.close)
	}
	wg.Wait()
	c.wg.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, w := range c.identities {
		errs = append(errs, w.Close())
	}
	return errors.Join(append(errs, os.RemoveAll(c.sockets))...)
}
