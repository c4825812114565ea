//go:build compat

package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const (
	startLimit = 2 * time.Minute
	svidLife   = time.Hour
	// Nodes take snapshots often and keep little log, so that short tests store, send and install snapshots.
	snapshotEntries, trailingEntries = 32, 65
)

// process is a hexrd that runs in the background until the test ends. A test that fails shows the end of its log.
type process struct {
	*dev.Process
	t   *testing.T
	log string
}

func startProcess(t *testing.T, env []string, program string, args ...string) process {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	started, err := dev.StartProcess(dev.Command{Program: program, Args: args, Env: env, LogFile: log})
	check(t, err)
	p := process{started, t, log}
	t.Cleanup(func() {
		if p.Stop(); t.Failed() {
			out := p.output()
			t.Logf("%s %s:\n%s", program, strings.Join(args, " "), out[max(0, len(out)-3000):])
		}
	})
	return p
}

func (p process) output() string {
	out, err := os.ReadFile(p.log)
	check(p.t, err)
	return string(out)
}

// await waits for a condition. After startLimit it sends SIGQUIT, so that the test's log has the process's stacks.
func (p process) await(what string, done func() bool) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), startLimit)
	defer cancel()
	for running := p.Running(); !done(); running = p.Running() {
		if !running {
			p.t.Fatalf("waiting for %s: the process exited (%v):\n%s", what, p.Err(), p.output())
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			p.Quit()
			p.t.Fatalf("timed out waiting for %s:\n%s", what, p.output())
		}
	}
}

func (p process) kill() {
	check(p.t, p.Signal(syscall.SIGKILL))
	<-p.Exited()
}

// node is a node's directory and address, on which any binary can run. dev.Cluster can't do that: it has one binary,
// and passes it today's flags.
type node struct {
	process
	t             *testing.T
	ca            *testcluster.Authority
	id, addr, dir string
	env           []string
	join          []string // flags
}

func newNode(t *testing.T, ca *testcluster.Authority, id string) *node {
	return &node{
		t: t, ca: ca, id: id, addr: testcluster.FreeAddress(t), dir: t.TempDir(),
		env: []string{"SPIFFE_ENDPOINT_SOCKET=" + ca.Socket("/hexr/node/"+id, svidLife)},
	}
}

// flags are those that start and restore share.
func (n *node) flags() []string {
	return []string{"--data-dir", filepath.Join(n.dir, "data"), "--unseal", "file:" + filepath.Join(n.dir, "key"), "--bind", n.addr}
}

// launch starts a binary, and does not wait for it.
func (n *node) launch(program string) {
	n.t.Helper()
	flags := n.flags()
	if _, err := os.Stat(filepath.Join(n.dir, "data", "node-key")); err == nil && program == current(n.t) {
		i := slices.Index(flags, "--unseal")
		flags = slices.Delete(flags, i, i+2) // a node of any release knows its unsealers
	}
	n.process = startProcess(n.t, n.env, program, slices.Concat([]string{
		"start", "--snapshot-interval", "100ms", "--snapshot-entries", fmt.Sprint(snapshotEntries), "--trailing-entries", fmt.Sprint(trailingEntries),
	}, flags, n.join)...)
}

func (n *node) start(program string) {
	n.t.Helper()
	n.launch(program)
	n.await(n.id+" to be ready", n.ready)
}

// restart stops the node, and starts a binary on its directory.
func (n *node) restart(program string) {
	n.t.Helper()
	n.Stop()
	n.start(program)
}

func (n *node) ready() bool { return dev.Healthy(n.t.Context(), n.ca.HTTP(""), n.addr) }

func (n *node) adminSocket() string { return filepath.Join(n.dir, "data", "admin.sock") }

// firstIndex is where the node's raft log begins.
func (n *node) firstIndex() uint64 {
	n.t.Helper()
	metrics, err := unixsocket.Get(n.t.Context(), n.adminSocket(), "/metrics")
	check(n.t, err)
	_, rest, _ := strings.Cut(string(metrics), "\nhexrd_raft_first_index ")
	var index float64
	_, err = fmt.Sscan(rest, &index)
	check(n.t, err)
	return uint64(index)
}

// snapshots names the complete snapshots on the node's disk.
func (n *node) snapshots() []string {
	names, err := filepath.Glob(filepath.Join(n.dir, "data", "snapshots", "*"))
	check(n.t, err)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".part") })
}

// awaitSnapshot waits for a snapshot that is not among the earlier ones.
func (n *node) awaitSnapshot(earlier []string) {
	n.t.Helper()
	testcluster.Until(n.t, "a new snapshot on "+n.id, func() bool {
		return slices.ContainsFunc(n.snapshots(), func(name string) bool { return !slices.Contains(earlier, name) })
	})
}

// startCluster forms a cluster of a program's nodes, with that program's command line.
func startCluster(t *testing.T, program string, size int) (cluster, []*node) {
	t.Helper()
	first := newNode(t, testcluster.NewAuthority(t), "n1")
	first.launch(program)
	first.await("n1 to listen", func() bool { return strings.Contains(first.output(), "hexrd init") })
	clusterOf(first).run(program, operator, "init", "--addr", first.addr)
	first.await("n1 to be ready", first.ready)
	nodes := []*node{first}
	for len(nodes) < size {
		n := invite(clusterOf(first), first.ca, fmt.Sprint("n", len(nodes)+1))
		n.start(program)
		nodes = append(nodes, n)
	}
	c := clusterOf(nodes...)
	op := c.client(operator)
	testcluster.Until(t, "all nodes to vote", func() bool {
		members, err := op.Members(t.Context())
		return err == nil && int(members.GetVoters()) == size
	})
	return c, nodes
}

// restartAll stops all nodes before it starts any, so that two versions never meet.
func restartAll(nodes []*node, program string) {
	for _, n := range nodes {
		n.Stop()
	}
	startAll(nodes, program)
}

// startAll launches all nodes before it waits for any, because a node may need a quorum to become ready.
func startAll(nodes []*node, program string) {
	for _, n := range nodes {
		n.launch(program)
	}
	for _, n := range nodes {
		n.await(n.id+" to be ready", n.ready)
	}
}

// invite returns a node that joins the cluster when it starts.
func invite(c cluster, ca *testcluster.Authority, id string) *node {
	c.t.Helper()
	token, err := c.client(operator).CreateToken(c.t.Context(), id, time.Hour)
	check(c.t, err)
	n := newNode(c.t, ca, id)
	n.join = []string{"--join", strings.Join(c.addrs, ","), "--token-file", writeFile(c.t, token.GetToken())}
	return n
}
