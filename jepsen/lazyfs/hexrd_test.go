package lazyfs_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/jepsen/lazyfs"
)

// setting is a number from the environment.
func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// rig is a cluster of hexrd processes, each with its data on a disk of its own.
type rig struct {
	t       *testing.T
	c       *testcluster.Processes
	program string
	disks   map[string]*lazyfs.Disk
	chance  *rand.Rand
}

var nodes = []string{"n1", "n2", "n3"}

func startRig(t *testing.T, seed uint64, args ...string) *rig {
	t.Helper()
	if err := lazyfs.Available(); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	r := &rig{t: t, program: testcluster.Program(t), disks: map[string]*lazyfs.Disk{}, chance: rand.New(rand.NewPCG(seed, 0))}
	for i, id := range nodes {
		at := filepath.Join(dir, "nodes", id, "data")
		if err := os.MkdirAll(at, 0o700); err != nil {
			t.Fatal(err)
		}
		d, err := lazyfs.Mount(t.Context(), lazyfs.Config{Dir: at, Backing: filepath.Join(dir, "disks", id), Seed: seed + uint64(i)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		r.disks[id] = d
	}
	r.c = testcluster.StartProcesses(t, dev.Config{Dir: dir, Program: r.program, NodeArgs: args})
	return r
}

// fate is what becomes of a disk when its node is killed.
type fate string

const (
	killed = fate("killed") // only the process dies; the disk keeps unsynced writes
	lost   = fate("lost")
	torn   = fate("torn")
)

// powerCut kills nodes, ends their disks' faults, makes the disks lose data as f says, and starts the nodes again.
func (r *rig) powerCut(ids []string, f fate) error {
	for _, id := range ids {
		_, err := r.c.Signal(r.t.Context(), id, "KILL")
		if endedByItself := errors.Is(err, os.ErrProcessDone) || !r.running(id); err != nil && !endedByItself {
			return err
		}
	}
	for _, id := range ids {
		if err := r.disks[id].Set(lazyfs.Faults{}); err != nil {
			return err
		}
		if f == killed {
			continue
		}
		if err := r.disks[id].Cut(f == torn); err != nil {
			return err
		}
	}
	return r.start(ids)
}

func (r *rig) running(id string) bool {
	for _, n := range r.c.Nodes(r.t.Context()) {
		if n.ID == id {
			return n.State == "running"
		}
	}
	return false
}

// start starts nodes at the same time, since each waits for a quorum.
func (r *rig) start(ids []string) error {
	results := make(chan error, len(ids))
	for _, id := range ids {
		go func() {
			_, err := r.c.StartNode(r.t.Context(), id)
			results <- err
		}()
	}
	var errs []error
	for range ids {
		errs = append(errs, <-results)
	}
	return errors.Join(errs...)
}

// victims are one node, a majority, or all.
func (r *rig) victims() []string {
	ids := append([]string(nil), nodes...)
	r.chance.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids[:1+r.chance.IntN(3)]
}

// slowLeader slows the leader's disk, so that the followers store entries before the leader does.
func (r *rig) slowLeader() (string, error) {
	for _, n := range r.c.Nodes(r.t.Context()) {
		if n.Role == "leader" {
			return n.ID, r.disks[n.ID].Set(lazyfs.Faults{Delay: 20 * time.Millisecond})
		}
	}
	return "", nil
}

// check reads everything that was acknowledged, and its rows.
func (r *rig) check(l *load) {
	r.t.Helper()
	l.stop()
	l.wg.Wait()
	auditor := r.c.Client("/hexr/auditor/test")
	for _, w := range l.workers {
		for path := range w.acked {
			if err := w.read(r.t.Context(), path); err != nil {
				r.t.Errorf("%s: %v", w.id, err)
			}
		}
		rows := map[string]int{}
		query := &hexrv1.QueryRequest{Caller: "spiffe://" + r.c.TrustDomain() + "/agent/" + w.id + "/main", Outcome: "granted", PageSize: 1000}
		for row, err := range auditor.AuditQuery(r.t.Context(), query) {
			if err != nil {
				r.t.Fatal(err)
			}
			if row.GetOperation() == "put" {
				rows[fmt.Sprint(row.GetPath(), row.GetVersion())]++
			}
		}
		for path, acked := range w.acked {
			for v := uint64(1); v <= acked; v++ {
				if n := rows[fmt.Sprint(path, v)]; n != 1 {
					r.t.Errorf("%s: version %d of %s has %d granted rows", w.id, v, path, n)
				}
			}
		}
	}
	r.verify()
}

// verify recomputes the audit tree, and waits until all nodes have the same root.
func (r *rig) verify() {
	r.t.Helper()
	w, err := r.c.Serve(r.t.Context(), "/hexr/auditor/verifier")
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	until(r.t, "all nodes to have the same root", func() bool {
		cmd := exec.CommandContext(r.t.Context(), r.program, "audit", "verify")
		cmd.Env = append(os.Environ(), client.SocketEnv+"="+w.Address(), client.AddrEnv+"="+strings.Join(r.c.Addresses(), ","))
		out, err := cmd.CombinedOutput()
		r.t.Logf("%s", out)
		return err == nil
	})
}

// TestPowerCutsLoseNothing cuts the power of one node, a majority or all, sometimes with a leader whose disk is slow.
// Their disks lose or tear what was not synced. Nothing acknowledged may be lost, and a plain start must bring each
// node back. HEXRD_ROUNDS and HEXRD_SEED set the rounds and the seed.
func TestPowerCutsLoseNothing(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	rounds, seed := setting(t, "HEXRD_ROUNDS", 6), setting(t, "HEXRD_SEED", int(time.Now().UnixNano()%1e9))
	t.Logf("HEXRD_SEED=%d", seed)
	r := startRig(t, uint64(seed), "--snapshot-entries", "100", "--trailing-entries", "20", "--snapshot-interval", "1s")
	l := r.load(6)
	cuts := map[string]int{}
	for i := range rounds {
		ids, f := r.victims(), []fate{killed, lost, lost, torn, torn}[r.chance.IntN(5)]
		slow := ""
		if i%2 == 1 {
			var err error
			if slow, err = r.slowLeader(); err != nil {
				t.Fatalf("round %d: %v", i, err)
			}
		}
		if err := l.progress(int64(r.chance.IntN(120))); err != nil {
			t.Fatalf("round %d: %v", i, err)
		}
		if slow != "" && !slices.Contains(ids, slow) {
			ids[0] = slow
		}
		if err := r.powerCut(ids, f); err != nil {
			t.Fatalf("round %d, %v %s: %v", i, ids, f, err)
		}
		cuts[fmt.Sprintf("%d nodes %s, slow: %t", len(ids), f, slow != "")]++
	}
	r.check(l)
	t.Logf("%d operations; power cuts: %v", l.done.Load(), cuts)
}

// TestRestartAfterFailedSyncs: a node ends because a sync fails. When it starts again, it reads data that is only in
// the kernel's cache. Nothing may be missing after a later power cut.
func TestRestartAfterFailedSyncs(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	r := startRig(t, 1)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(r.disks["n2"].Set(lazyfs.Faults{SyncErrors: 1}))
	_, err := r.c.Client("acme/large").Put(t.Context(), "large", make([]byte, 60_000), client.PutOptions{}) // large enough to fill whole blocks of the log
	must(err)
	until(t, "the node to end", func() bool { return !r.running("n2") })
	must(r.powerCut([]string{"n2"}, killed))
	l := r.load(4)
	must(l.progress(100))
	must(r.powerCut([]string{"n2"}, lost))
	must(l.progress(50))
	r.check(l)
}

// TestSickDisks gives one node's disk each fault in turn: failing calls, no space, a hidden quota, slowness. The others
// must go on. Once the disk is well, a plain start must bring the node back, even after a power cut.
func TestSickDisks(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	rounds, seed := setting(t, "HEXRD_ROUNDS", 1), setting(t, "HEXRD_SEED", int(time.Now().UnixNano()%1e9))
	ills := map[string]lazyfs.Faults{
		"syncs fail": {SyncErrors: 1}, "some syncs fail": {SyncErrors: 0.2},
		"some writes fail": {WriteErrors: 0.2}, "some reads fail": {ReadErrors: 0.5},
		"full": {Full: true}, "over its quota": {Full: true, Room: 100_000, Hidden: true},
		"slow": {Delay: 30 * time.Millisecond},
	}
	t.Logf("HEXRD_SEED=%d", seed)
	r := startRig(t, uint64(seed), "--snapshot-entries", "100", "--trailing-entries", "20", "--snapshot-interval", "1s")
	l := r.load(4)
	for i := range rounds {
		for ill, faults := range ills {
			id, f := nodes[r.chance.IntN(3)], []fate{killed, lost, torn}[r.chance.IntN(3)]
			fail := func(err error) {
				if err != nil {
					t.Fatalf("round %d, the disk of %s: %s, then %s: %v", i, id, ill, f, err)
				}
			}
			fail(r.disks[id].Set(faults))
			fail(l.progress(60))
			fail(r.disks[id].Set(lazyfs.Faults{}))
			fail(r.powerCut([]string{id}, f))
			fail(l.progress(10))
		}
	}
	r.check(l)
	t.Logf("%d operations", l.done.Load())
}
