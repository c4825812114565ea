package system

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// count returns how many operations a test makes: few, unless HEXRD_OPERATIONS says otherwise.
func count(t *testing.T, few int) int {
	t.Helper()
	if s := os.Getenv("HEXRD_OPERATIONS"); s != "" {
		n, err := strconv.Atoi(s)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	return few
}

// verifiedNodes runs `hexrd audit verify`, and returns how many nodes have the root that it computed from all rows.
func verifiedNodes(t *testing.T, c *testcluster.Processes, flags ...string) (int, result) {
	t.Helper()
	r := newScript(t, c.Dir).try("/hexr/auditor/test", append([]string{binary(t), "audit", "verify", "--allow-missing", "-o", "json"}, flags...)...)
	var verified struct{ Nodes []string }
	if err := json.Unmarshal([]byte(r.stdout), &verified); r.code == 0 && err != nil {
		t.Fatalf("%v: %s", err, r.output())
	}
	return len(verified.Nodes), r
}

// agree verifies the audit once all three nodes give their roots. A node that was just started may still be catching
// up.
func agree(t *testing.T, c *testcluster.Processes, flags ...string) {
	t.Helper()
	testcluster.Until(t, "all nodes to show their roots", func() bool {
		nodes, r := verifiedNodes(t, c, flags...)
		if r.code != 0 && r.code != exitUnavailable {
			t.Fatalf("exit code %d: %s", r.code, r.output())
		}
		return nodes == 3
	})
}

func withTimeout(t *testing.T, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), limit)
}

// TestNeverStale puts through one node and gets through another straight after.
func TestNeverStale(t *testing.T) {
	t.Parallel()
	neverStale(t, count(t, 300))
}

func neverStale(t *testing.T, rounds int) {
	c := startCluster(t)
	var nodes []*client.Client
	for _, addr := range c.Addresses() {
		nodes = append(nodes, c.Client("acme/reader", addr))
	}
	for i := range rounds {
		want := strconv.Itoa(i)
		if _, err := nodes[i%3].Put(t.Context(), "k", []byte(want), client.PutOptions{}); err != nil {
			t.Fatalf("put %d: %v", i, err)
		}
		got, err := nodes[(i+1+i/3%2)%3].Get(t.Context(), "k")
		if err != nil || got.Text() != want {
			t.Fatalf("get %d: stale or failed: %v", i, err)
		}
	}
	// Each round has its own version. After an election, the client repeats a put under its request ID, and a get under a new one.
	puts, read, gets := map[uint64]string{}, map[uint64]bool{}, map[string]bool{}
	auditor := c.Client("/hexr/auditor/test")
	query := &hexrv1.QueryRequest{Caller: "spiffe://" + c.TrustDomain() + "/agent/acme/reader/main", PageSize: 1000}
	for r, err := range auditor.AuditQuery(t.Context(), query) {
		if err != nil {
			t.Fatal(err)
		}
		switch row, version, id := r.GetOperation()+" "+r.GetOutcome(), r.GetVersion(), r.GetRequestId(); {
		case row == "put granted" && puts[version] == "":
			puts[version] = id
		case row == "put replayed" && puts[version] == id:
		case row == "get granted" && !gets[id]:
			gets[id], read[version] = true, true
		default:
			t.Errorf("no call explains the row %v", r)
		}
	}
	if len(puts) != rounds || len(read) != rounds {
		t.Errorf("of %d rounds, %d have a row for the put, and %d for the get", rounds, len(puts), len(read))
	}
}

// writer is one agent that writes and reads its own paths through all nodes, and
// knows what it must read.
type writer struct {
	id    string
	cl    *client.Client
	acked map[string]uint64 // path to version
	gets  map[string]int
}

func (w *writer) step(ctx context.Context, i int) error {
	path := fmt.Sprintf("keys/%d", i%7)
	if i%2 == 0 {
		resp, err := w.cl.Put(ctx, path, []byte(fmt.Sprintf("value-%s-%d", path, i)), client.PutOptions{})
		if err != nil {
			return fmt.Errorf("put: %w", err)
		}
		if resp.GetVersion() != w.acked[path]+1 {
			return fmt.Errorf("put: version %d after %d: lost or applied twice", resp.GetVersion(), w.acked[path])
		}
		w.acked[path] = resp.GetVersion()
		return nil
	}
	got, err := w.cl.Get(ctx, path)
	switch {
	case errors.Is(err, client.ErrNotFound) && w.acked[path] == 0:
		return nil
	case err != nil:
		return fmt.Errorf("get: %w", err)
	case got.Version != w.acked[path]:
		return fmt.Errorf("get: version %d, acknowledged %d: stale or lost", got.Version, w.acked[path])
	}
	w.gets[path]++
	return nil
}

// TestKillsLoseNothing runs agents against three nodes that are killed and
// started again all the while.
func TestKillsLoseNothing(t *testing.T) {
	t.Parallel()
	killsLoseNothing(t, count(t, 800))
}

// TestKillsLoseNothingAmongSnapshots does the same with frequent snapshots and a very short log, so that a restarted
// node needs a snapshot.
func TestKillsLoseNothingAmongSnapshots(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	killsLoseNothing(t, count(t, 500), "--snapshot-entries", "20", "--trailing-entries", "3", "--snapshot-interval", "100ms")
}

func killsLoseNothing(t *testing.T, operations int, nodeArgs ...string) {
	const agents = 8
	c := startCluster(t, nodeArgs...)
	dir := c.Dir
	snapshots := filepath.Join(dir, "nodes", "*", "data", "snapshots", "*", "meta")
	fromJoins, _ := filepath.Glob(snapshots)
	var writers []*writer
	for i := range agents {
		id := fmt.Sprintf("acme/agent-%d", i)
		writers = append(writers, &writer{id: id, cl: c.Client(id), acked: map[string]uint64{}, gets: map[string]int{}})
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var done atomic.Int64
	var wg sync.WaitGroup
	for _, w := range writers {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for i := range operations / agents {
				if err := w.step(ctx, i); err != nil {
					t.Errorf("%s, operation %d: %v", w.id, i, err)
					stop()
					return
				}
				done.Add(1)
			}
		}()
	}
	finished := make(chan struct{})
	go func() { wg.Wait(); close(finished) }()
	kills := killAll(t, c, finished)
	t.Logf("%d operations, %d kills", done.Load(), kills)
	if t.Failed() {
		return
	}
	checkAudit(t, c, writers)
	checkNothingReadable(t, dir)
	if taken, err := filepath.Glob(snapshots); len(nodeArgs) > 0 && slices.Equal(taken, fromJoins) {
		t.Errorf("no snapshot was taken: the test shows nothing: %v", err)
	}
}

// killAll kills a node and starts it again, one after the other, until the work
// is finished; at least twice.
func killAll(t *testing.T, c *testcluster.Processes, finished <-chan struct{}) int {
	kills := 0
	for {
		select {
		case <-finished:
			if kills >= 2 {
				return kills
			}
		default:
		}
		victim := []string{"n1", "n2", "n3", "leader"}[rand.IntN(4)]
		n, err := c.Signal(t.Context(), victim, "KILL")
		if err != nil {
			if victim == "leader" {
				continue // an election is under way
			}
			t.Error(err)
			<-finished
			return kills
		}
		kills++
		if _, err := c.StartNode(t.Context(), n.ID); err != nil {
			t.Error(err)
			<-finished
			return kills
		}
	}
}

// checkAudit finds exactly one granted row for each acknowledged put, at least
// one for each get, and the same root on all nodes.
func checkAudit(t *testing.T, c *testcluster.Processes, writers []*writer) {
	t.Helper()
	auditor := c.Client("/hexr/auditor/test")
	for _, w := range writers {
		id := "spiffe://" + c.TrustDomain() + "/agent/" + w.id + "/main"
		puts, gets := map[string]map[uint64]int{}, map[string]int{}
		for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{Caller: id, Outcome: "granted", PageSize: 1000}) {
			if err != nil {
				t.Fatal(err)
			}
			switch r.GetOperation() {
			case "put":
				if puts[r.GetPath()] == nil {
					puts[r.GetPath()] = map[uint64]int{}
				}
				puts[r.GetPath()][r.GetVersion()]++
			case "get":
				gets[r.GetPath()]++
			}
		}
		for path, acked := range w.acked {
			for v := uint64(1); v <= acked; v++ {
				if puts[path][v] != 1 {
					t.Errorf("%s: version %d of %s has %d granted rows", w.id, v, path, puts[path][v])
				}
			}
			if gets[path] < w.gets[path] {
				t.Errorf("%s: %d gets of %s were answered, %d have rows", w.id, w.gets[path], path, gets[path])
			}
		}
	}
	agree(t, c)
}

// checkNothingReadable is grep -ra over data and logs.
func checkNothingReadable(t *testing.T, dir string) {
	t.Helper()
	eachFile(t, filepath.Join(dir, "nodes"), func(path string, data []byte) {
		for _, s := range []string{"value-keys", "keys/1", "acme/agent-", "/agent/acme"} {
			if bytes.Contains(data, []byte(s)) {
				t.Errorf("%q stands in clear in %s", s, strings.TrimPrefix(path, dir))
			}
		}
	})
}

// TestDevClusterOutlivesItsProgram: pip puts the program into a project's venv, and people delete those.
func TestDevClusterOutlivesItsProgram(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	program := filepath.Join(t.TempDir(), "hexrd")
	if err := os.Symlink(binary(t), program); err != nil {
		t.Fatal(err)
	}
	c := testcluster.StartProcesses(t, dev.Config{Nodes: 1, Program: program})
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Broker(t.Context(), "acme"); err == nil || !strings.Contains(err.Error(), "hexrd dev stop") {
		t.Error(err)
	}
}
