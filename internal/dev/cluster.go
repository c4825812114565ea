package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
)

const (
	controlSocket  = "control.sock"
	operatorSocket = "operator.sock"
	operatorID     = "/hexr/operator/dev"

	defaultSVIDTTL = time.Hour
	maxNodes       = 9
	startTimeout   = 60 * time.Second
	stopTimeout    = 15 * time.Second
)

// Config of a dev cluster.
type Config struct {
	Dir         string
	TrustDomain string        // empty: hexr.cloud
	Nodes       int           // 0: 3
	SVIDTTL     time.Duration // 0: 1 h
	NodeArgs    []string      // further flags of every node
	BrokerArgs  []string      // and of every broker
	Program     string        // the hexrd binary; empty: this one
	Version     string        // of Program; empty: unknown
	Ports       *Ports        // that the nodes get, where several clusters share a process; nil: its own
	Progress    io.Writer     // a line for each step; nil: none
	Restart     bool          // start a node or broker again if it fails

	// SyncFront answers Control.SyncFront. It may be nil.
	SyncFront func(ctx context.Context, name string) (FrontStatus, error)
}

// Validate says what is wrong.
func (c Config) Validate() error {
	if c.Dir == "" {
		return errors.New("dev: no directory")
	}
	if c.Nodes < 0 || c.Nodes > maxNodes {
		return fmt.Errorf("dev: --nodes must be 1 to %d", maxNodes)
	}
	if c.SVIDTTL < 0 {
		return errors.New("dev: --svid-ttl must be positive")
	}
	_, err := spiffeid.TrustDomainFromString(c.trustDomain())
	if err != nil {
		return fmt.Errorf("dev: trust domain: %w", err)
	}
	return nil
}

func (c Config) trustDomain() string { return cmp.Or(c.TrustDomain, "hexr.cloud") }

func (c Config) nodes() int { return cmp.Or(c.Nodes, 3) }

func (c Config) ttl() time.Duration { return cmp.Or(c.SVIDTTL, defaultSVIDTTL) }

// Cluster is a cluster of node processes on this machine, with its CA. It
// isolates nothing between processes of one user.
type Cluster struct {
	cfg     Config
	layout  Layout
	td      spiffeid.TrustDomain
	program string
	lock    io.Closer
	ca      *CA
	health  *http.Client
	ports   *Ports

	control  *control
	stopped  chan struct{} // closed by stop
	stop     func()
	operator *WorkloadServer

	// For restart.go:
	lifetime                context.Context // ends with Close
	endLifetime             context.CancelFunc
	supervising             sync.WaitGroup
	restartPause, stableRun time.Duration

	mu         sync.Mutex // guards what follows, and orders starts and signals
	nodes      map[string]*member
	brokers    map[brokerRequest]*broker
	identities map[string]*WorkloadServer // by the socket's name
	state      clusterState
}

// Start brings the cluster up, new or from what the directory holds, and
// returns when every node is healthy.
func Start(ctx context.Context, cfg Config) (*Cluster, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	c, err := open(cfg)
	if err != nil {
		return nil, err
	}
	if err := c.bringUp(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func open(cfg Config) (*Cluster, error) {
	var err error
	if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil {
		return nil, fmt.Errorf("find the dev directory: %w", err)
	}
	c := &Cluster{cfg: cfg, layout: Layout{cfg.Dir}, program: cfg.Program, ports: cfg.Ports, nodes: map[string]*member{},
		brokers: map[brokerRequest]*broker{}, identities: map[string]*WorkloadServer{}}
	c.stopped = make(chan struct{})
	c.stop = sync.OnceFunc(func() { close(c.stopped) })
	if c.ports == nil {
		c.ports = NewPorts()
	}
	if c.program == "" {
		if c.program, err = os.Executable(); err != nil {
			return nil, fmt.Errorf("find the hexrd program: %w", err)
		}
	}
	if err := checkFormat(c.layout); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the dev directory: %w", err)
	}
	if err := os.Chmod(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("protect the dev directory: %w", err)
	}
	if c.lock, err = lockDir(cfg.Dir); err != nil {
		return nil, err
	}
	if err := c.load(); err != nil {
		return nil, errors.Join(err, c.lock.Close())
	}
	c.lifetime, c.endLifetime = context.WithCancel(context.Background())
	c.restartPause, c.stableRun = restartPause, stableRun
	return c, nil
}

// load reads or makes what outlives a run: the state file and the CA.
func (c *Cluster) load() (err error) {
	if c.state, err = loadState(c.layout.state()); err != nil {
		return err
	}
	if c.state.TrustDomain == "" {
		c.state.TrustDomain = c.cfg.trustDomain()
	}
	if c.cfg.TrustDomain != "" && c.cfg.TrustDomain != c.state.TrustDomain {
		return fmt.Errorf("dev: this directory belongs to trust domain %s", c.state.TrustDomain)
	}
	if c.td, err = spiffeid.TrustDomainFromString(c.state.TrustDomain); err != nil {
		return err
	}
	if c.ca, err = OpenCA(c.layout.ca(), c.td); err != nil {
		return err
	}
	c.health = healthClient(c.ca)
	return c.ca.WriteBundle(c.layout.Bundle())
}

func (c *Cluster) bringUp(ctx context.Context) error {
	var err error
	if c.operator, err = c.serveIdentity(ctx, operatorID, operatorSocket, false); err != nil {
		return err
	}
	if err := c.startNodes(ctx); err != nil {
		return err
	}
	socket, err := socketPath(c.cfg.Dir, controlSocket)
	if err != nil {
		return err
	}
	c.control, err = serveControl(ctx, socket, c)
	return err
}

// startNodes starts what the directory holds, then adds what is missing.
func (c *Cluster) startNodes(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.state.Nodes {
		if _, err := c.launch(ctx, n); err != nil {
			return err
		}
	}
	for _, m := range c.nodes {
		if err := c.await(ctx, m, c.quorate); err != nil {
			return err
		}
	}
	return c.grow(ctx, c.cfg.nodes())
}

// grow adds nodes until the cluster has that many. The caller holds c.mu.
func (c *Cluster) grow(ctx context.Context, nodes int) error {
	for len(c.state.Nodes) < nodes {
		if _, err := c.add(ctx); err != nil {
			return err
		}
		if err := c.configure(ctx); err != nil { // the first node has a signing key at once, and the others get it as they join
			return err
		}
	}
	return c.configure(ctx)
}

// configure turns on JWT-SVIDs and tokens for clouds. It does so only once, so that the next start doesn't overrule a user
// who turned them off.
func (c *Cluster) configure(ctx context.Context) error {
	if c.state.Configured {
		return nil
	}
	op, err := c.asOperator(ctx, c.addresses())
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	if _, err := op.SetSetting(ctx, "jwt_svid", "true"); err != nil {
		return fmt.Errorf("accept JWT-SVIDs: %w", err)
	}
	if err := c.beginIssuer(ctx, op); err != nil {
		return err
	}
	c.state.Configured = true
	return c.state.save(c.layout.state())
}

// Stopped is closed once `hexrd dev stop` asks for the end of the cluster.
func (c *Cluster) Stopped() <-chan struct{} { return c.stopped }

// Close ends all nodes, the last added first, and waits for them.
func (c *Cluster) Close() error {
	c.endLifetime()
	defer c.supervising.Wait()
	if c.control != nil {
		c.control.close()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.brokers {
		b.stop()
	}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(c.nodes))) { // also one that failed to join
		c.nodes[id].stop()
	}
	var errs []error
	if c.operator != nil {
		errs = append(errs, c.operator.Close())
	}
	for _, api := range c.identities {
		errs = append(errs, api.Close())
	}
	return errors.Join(append(errs, c.lock.Close())...)
}

// Addresses of all nodes, in the order in which they were added.
func (c *Cluster) Addresses() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addresses()
}

func (c *Cluster) addresses() []string {
	addrs := make([]string, 0, len(c.state.Nodes))
	for _, n := range c.state.Nodes {
		addrs = append(addrs, n.Address)
	}
	return addrs
}

// BundleFile is the trust bundle as PEM.
func (c *Cluster) BundleFile() string { return c.layout.Bundle() }

// TrustDomain of the cluster.
func (c *Cluster) TrustDomain() string { return c.td.Name() }

func (c *Cluster) say(format string, args ...any) {
	if c.cfg.Progress != nil {
		_, _ = fmt.Fprintf(c.cfg.Progress, format+"\n", args...)
	}
}

// startProcess runs a node or a broker. pip puts the program into a project's venv, which the cluster may outlive.
func (c *Cluster) startProcess(cmd Command) (*Process, error) {
	if _, err := os.Stat(c.program); errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("the dev cluster was started with %s, which no longer exists: run `hexrd dev stop`, then try again. Your secrets are kept", c.program)
	}
	cmd.Program = c.program
	return StartProcess(cmd)
}
