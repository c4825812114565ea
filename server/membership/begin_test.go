package membership_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/server"
)

// opening is a node that is being opened: with an empty data directory that lasts
// until it has a cluster.
type opening struct {
	t      *testing.T
	c      *testcluster.Cluster
	cfg    server.Config
	cancel context.CancelFunc
	done   chan struct{}
	server *server.Server
	err    error
}

func open(t *testing.T, c *testcluster.Cluster, id string) *opening {
	return openConfig(t, c, *c.Config(id))
}

func openConfig(t *testing.T, c *testcluster.Cluster, cfg server.Config) *opening {
	ctx, cancel := context.WithCancel(t.Context())
	o := &opening{t: t, c: c, cfg: cfg, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(o.done)
		o.server, o.err = server.Open(ctx, o.cfg)
	}()
	t.Cleanup(o.stop)
	return o
}

func (o *opening) stop() {
	o.cancel()
	<-o.done
	if o.server != nil {
		_ = o.server.Close(context.WithoutCancel(o.t.Context()))
	}
}

// health is what the node answers to anybody.
func (o *opening) health() string {
	req, err := http.NewRequestWithContext(o.t.Context(), http.MethodGet, "https://"+o.cfg.Bind+"/health/ready", nil)
	if err != nil {
		o.t.Fatal(err)
	}
	resp, err := o.c.HTTP("").Do(req)
	if err != nil {
		return ""
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

func (o *opening) says(what string) {
	o.t.Helper()
	testcluster.Until(o.t, "a node to say "+what, func() bool { return strings.Contains(o.health(), what) })
}

// TestInit: a node with an empty directory waits, and answers. Only an operator
// makes it the first of a cluster, whose first row names that operator; a retry gets
// the same answer, and another call is refused.
func TestInit(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.Add("n1")
	node := open(t, c, "n1")
	node.says("hexrd init --addr " + node.cfg.Bind)
	op := c.Client("/hexr/operator/ann")
	if st, err := op.Status(t.Context()); err != nil || st.GetRole() != "waiting" || st.GetReady() || st.GetClusterId() != "" {
		t.Errorf("status: %v, %v", st, err)
	}
	agent := c.Dial("/agent/acme/bot/main", client.Config{Retries: 1})
	if _, err := agent.Get(t.Context(), "k"); !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "not a member of a cluster yet") {
		t.Errorf("get: %v", err)
	}
	if err := agent.Init(t.Context(), &hexrv1.InitRequest{}); !errors.Is(err, client.ErrDenied) {
		t.Errorf("init by an agent: %v", err)
	}

	id := []byte("sixteen bytes id")
	conn := c.GRPC("/hexr/operator/eve")
	if _, err := hexrv1.NewClusterClient(conn).Init(t.Context(), &hexrv1.InitRequest{RequestId: id}); err != nil {
		t.Fatal(err)
	}
	<-node.done
	if node.err != nil {
		t.Fatal(node.err)
	}
	testcluster.Until(t, "the retry to be answered", func() bool {
		_, err := hexrv1.NewClusterClient(conn).Init(t.Context(), &hexrv1.InitRequest{RequestId: id})
		return err == nil
	})
	if err := op.Init(t.Context(), &hexrv1.InitRequest{}); !errors.Is(err, client.ErrConflict) {
		t.Errorf("a second init: %v", err)
	}
	var rows []string
	for r, err := range op.AuditQuery(t.Context(), &hexrv1.QueryRequest{Operation: "cluster.bootstrap"}) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, r.GetOutcome()+" "+r.GetCaller())
	}
	if len(rows) != 3 || rows[0] != "granted spiffe://hexr.cloud/hexr/operator/eve" || rows[1] != "replayed spiffe://hexr.cloud/hexr/operator/eve" ||
		rows[2] != "conflict spiffe://hexr.cloud/hexr/operator/ann" {
		t.Errorf("rows: %q", rows)
	}
}

// TestUnreadableToken: an operator who has written the token is not told to write one.
func TestUnreadableToken(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	cfg := c.Add("n2")
	cfg.Join, cfg.TokenFile = c.Addresses("n1"), filepath.Join(t.TempDir(), "pipe") // opening it would block the node
	if err := syscall.Mkfifo(cfg.TokenFile, 0o600); err != nil {
		t.Fatal(err)
	}
	open(t, c, "n2").says("cannot read the join token")
}

// TestSameFlagsForLife: three nodes have the same list of peers. Operators who make
// all of them the first at the same time get at most one cluster; the others join
// it. One that loses its disk says why it can't come back, and never begins another
// cluster, not even when it is told to.
func TestSameFlagsForLife(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	ids, nodes := []string{"n1", "n2", "n3"}, map[string]*opening{}
	for _, id := range ids {
		c.Add(id)
	}
	for _, id := range ids {
		c.Config(id).Join = c.Addresses()
		nodes[id] = open(t, c, id)
	}
	for _, n := range nodes {
		n.says("neither are " + c.Config("n1").Bind)
	}
	var first string
	testcluster.Until(t, "one cluster to begin", func() bool {
		begun := make(chan string, len(ids))
		for _, id := range ids {
			op := c.Client("/hexr/operator/ann", id)
			go func() {
				if err := op.Init(t.Context(), &hexrv1.InitRequest{}); err != nil {
					id = ""
				}
				begun <- id
			}()
		}
		for range ids {
			switch id := <-begun; {
			case id != "" && first != "":
				t.Fatalf("%s and %s began a cluster each", first, id)
			case id != "":
				first = id
			}
		}
		return first != ""
	})
	op := c.Client("/hexr/operator/ann", first)
	c.Operator = op
	for id, n := range nodes {
		if id != first {
			n.says("a join token is required")
			c.Invite(id)
		}
		<-n.done
		if n.err != nil {
			t.Fatal(n.err)
		}
	}
	testcluster.Until(t, "three voters", func() bool {
		m, err := op.Members(t.Context())
		return err == nil && m.GetVoters() == 3
	})

	lost := nodes[first]
	lost.stop()
	if err := os.RemoveAll(lost.cfg.DataDir); err != nil {
		t.Fatal(err)
	}
	again := open(t, c, first)
	again.says("a member with this ID already exists")
	if err := op.Init(t.Context(), &hexrv1.InitRequest{}); !errors.Is(err, client.ErrConflict) || !strings.Contains(err.Error(), "a member with this ID already exists") {
		t.Errorf("init of a node that lost its disk: %v", err)
	}
	if _, err := os.Stat(filepath.Join(lost.cfg.DataDir, "keyring")); err == nil {
		t.Error("it has a keyring")
	}
}

// TestCrashWhileBeginning: a node that dies while it begins a cluster has all of it
// afterwards, or nothing and can be told again. A keyring without its log is what a
// lost or unmounted disk leaves, and no place for a new cluster.
func TestCrashWhileBeginning(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	dir := c.Add("n1").DataDir
	keyring, first := filepath.Join(dir, "keyring"), filepath.Join(dir, "keyring.first")
	operator := c.Begin("n1")
	id := func() string {
		t.Helper()
		defer c.Stop("n1")
		st, err := operator.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return st.GetClusterId()
	}
	old := id()
	if err := errors.Join(os.Rename(keyring, first), os.RemoveAll(filepath.Join(dir, "raft")), os.RemoveAll(filepath.Join(dir, "store"))); err != nil {
		t.Fatal(err)
	}
	c.Begin("n1")
	next := id()
	if next == old {
		t.Error("a cluster without a log came back")
	}
	if err := os.Rename(keyring, first); err != nil {
		t.Fatal(err)
	}
	c.StartNode("n1")
	if again := id(); again != next {
		t.Errorf("cluster %s is %s after a crash", next, again)
	}
	if err := os.RemoveAll(filepath.Join(dir, "raft")); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Open(t.Context(), *c.Config("n1")); err == nil || !strings.Contains(err.Error(), "a keyring but no raft log") {
		t.Errorf("with a keyring alone: %v", err)
	}
}
