package system

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// load is agents that write and read until it is stopped.
type load struct {
	writers []*writer
	stop    func() (acked uint64) // read the writers' counts only after stop
}

func startLoad(t *testing.T, c *testcluster.Processes, agents int) *load {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{}
	var wg sync.WaitGroup
	for i := range agents {
		id := fmt.Sprintf("acme/agent-%d", i)
		w := &writer{id: id, cl: c.Client(id), acked: map[string]uint64{}, gets: map[string]int{}}
		l.writers = append(l.writers, w)
		wg.Add(1)
		go func() {
			defer wg.Done()
			for i := 0; ctx.Err() == nil; i++ {
				if err := w.step(t.Context(), i); err != nil && t.Context().Err() == nil {
					t.Errorf("%s, operation %d: %v", w.id, i, err)
					return
				}
			}
		}()
	}
	l.stop = func() (n uint64) {
		cancel()
		wg.Wait()
		for _, w := range l.writers {
			for _, v := range w.acked {
				n += v
			}
		}
		return n
	}
	t.Cleanup(func() { l.stop() })
	return l
}

func keysOf(t *testing.T, op *client.Client) map[string]*hexrv1.Key {
	t.Helper()
	keys, err := op.KeysStatus(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]*hexrv1.Key{}
	for _, k := range keys {
		out[k.GetId()] = k
	}
	return out
}

func releasesTo(t *testing.T, op *client.Client, node, key string) int {
	t.Helper()
	n := 0
	for r, err := range op.AuditQuery(t.Context(), &hexrv1.QueryRequest{Operation: "key.release", Outcome: "granted", PageSize: 1000}) {
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(r.GetDetail(), node+" ") && strings.HasSuffix(r.GetDetail(), key) {
			n++
		}
	}
	return n
}

// TestRotationWithAFollowerAway rotates the value and storage keys under load while a follower is down. If it catches
// up from the log, it gets the keys from a member. If it needs a snapshot, the keys come with that.
func TestRotationWithAFollowerAway(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	t.Run("by log", func(t *testing.T) { rotateWithFollowerAway(t, false) })
	t.Run("by snapshot", func(t *testing.T) {
		rotateWithFollowerAway(t, true, "--snapshot-entries", "20", "--trailing-entries", "3", "--snapshot-interval", "100ms")
	})
}

// awaitCompaction waits until no running node has the entry at an index in its log. Counting entries is not enough: a leader
// that has just sent a snapshot keeps its log for some seconds.
func awaitCompaction(t *testing.T, c *testcluster.Processes, index uint64) {
	t.Helper()
	running := slices.DeleteFunc(c.Nodes(t.Context()), func(n dev.NodeInfo) bool { return n.PID == 0 })
	for _, n := range bench.DevNodes(running) {
		testcluster.Until(t, n.ID+" to compact its log", func() bool {
			metrics, err := n.Metrics(t.Context())
			return err == nil && metrics["hexrd_raft_first_index"] > float64(index)
		})
	}
}

func rotateWithFollowerAway(t *testing.T, bySnapshot bool, args ...string) {
	c := startCluster(t, args...)
	dir, s := c.Dir, newScript(t, c.Dir)
	op := c.Client("/hexr/operator/ann")
	if _, err := op.TransferLeadership(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	l := startLoad(t, c, 4)
	signalNodes(t, c, "KILL", "n3")
	keys := rotateByHand(t, s)
	before, err := op.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the two others to hold both keys, and a hundred entries to pass", func() bool {
		now := keysOf(t, op)
		st, err := op.Status(t.Context())
		return err == nil && st.GetApplied() > before.GetApplied()+100 &&
			len(now[keys[0].GetId()].GetHeldBy()) == 2 && len(now[keys[1].GetId()].GetHeldBy()) == 2
	})
	for _, k := range keys {
		if now := keysOf(t, op)[k.GetId()]; now.GetState() != "pending" || !slices.Equal(now.GetWaitingFor(), []string{"n3"}) {
			t.Errorf("while n3 is down: %v", now)
		}
	}
	out := s.run(operator, 0, "keys", "status").stdout
	if strings.Count(out, "is waiting for n3: ") != 2 || strings.Count(out, "pending") != 2 {
		t.Errorf("keys status prints %s", out)
	}
	if errs := s.run(operator, 5, "keys", "rotate", "value").stderr; !strings.Contains(errs, "hexrd keys status") {
		t.Errorf("a second rotation: %s", errs)
	}
	releases, elections := 1, testcluster.CountElections(t, op)
	if bySnapshot {
		releases = 0
		awaitCompaction(t, c, before.GetApplied())
	}
	startNodes(t, c, "n3")
	began := time.Now()
	testcluster.Until(t, "both keys to be active, and all versions under the new one", func() bool {
		now := keysOf(t, op)
		old := uint64(0)
		for id, k := range now {
			if k.GetKind() == "value" && id != keys[0].GetId() {
				old += k.GetVersions()
			}
		}
		return now[keys[0].GetId()].GetState() == "active" && now[keys[1].GetId()].GetState() == "active" && old == 0
	})
	took := time.Since(began)
	t.Logf("done %s after n3 is back; %d puts", took.Round(time.Millisecond), l.stop())
	for _, k := range keys {
		if n := releasesTo(t, op, "n3", k.GetId()); n < releases || n > releases*(1+elections()) {
			t.Errorf("%d releases of a %s key to n3, want %d", n, k.GetKind(), releases)
		}
	}
	checkValues(t, c, l, "n3")
	checkAudit(t, c, l.writers)
	checkNothingReadable(t, dir)
}

const operator = "/hexr/operator/ann"

// rotateByHand begins a rotation of both kinds on the command line, after some
// that are refused.
func rotateByHand(t *testing.T, s script) []*hexrv1.Key {
	t.Helper()
	s.run(operator, 2, "keys", "rotate")
	s.run(operator, 2, "keys", "rotate", "all")
	s.run("/hexr/auditor/ben", 4, "keys", "status")
	s.run("acme/bot", 4, "keys", "rotate", "value")
	out := s.run(operator, 0, "keys", "rotate", "both", "-o", "json").stdout
	var keys []*hexrv1.Key
	for line := range strings.Lines(out) {
		var k struct{ Kind, ID, State string }
		if err := json.Unmarshal([]byte(line), &k); err != nil || k.State != "pending" {
			t.Fatalf("rotate prints %s: %v", out, err)
		}
		keys = append(keys, &hexrv1.Key{Kind: k.Kind, Id: k.ID})
	}
	if len(keys) != 2 || keys[0].GetKind() != "value" || keys[1].GetKind() != "storage" {
		t.Fatalf("rotate prints %s", out)
	}
	return keys
}

// checkValues reads every agent's latest versions through one node.
func checkValues(t *testing.T, c *testcluster.Processes, l *load, node string) {
	t.Helper()
	addr := ""
	for _, n := range c.Nodes(t.Context()) {
		if n.ID == node {
			addr = n.Address
		}
	}
	for _, w := range l.writers {
		cl := c.Client(w.id, addr)
		for path, version := range w.acked {
			s, err := cl.Get(t.Context(), path)
			if err != nil || s.Version != version || !strings.HasPrefix(s.Text(), "value-"+path) {
				t.Errorf("%s: %s through %s: version %d, acknowledged %d: %v", w.id, path, node, s.Version, version, err)
			}
			w.gets[path]++
		}
	}
}

// TestRotationsAmongKills rotates both kinds, again and again, while nodes are
// killed and started: in the middle of rotations, of rewraps, of sealing anew.
func TestRotationsAmongKills(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t, "--snapshot-entries", "50", "--trailing-entries", "20", "--snapshot-interval", "200ms")
	dir := c.Dir
	op := c.Client("/hexr/operator/ann")
	if _, err := op.SetSetting(t.Context(), "rewrap_per_second", "20"); err != nil { // slowly, so that kills hit the rewraps
		t.Fatal(err)
	}
	l := startLoad(t, c, 4)
	rotations := count(t, 3)
	finished := make(chan struct{})
	last := map[string]string{}
	go func() {
		defer close(finished)
		for range rotations {
			keys, err := op.RotateKeys(t.Context(), "both")
			if err != nil {
				t.Errorf("rotate: %v", err)
				return
			}
			for _, k := range keys {
				last[k.GetKind()] = k.GetId()
			}
			for active := 0; active < 2; {
				now, err := op.KeysStatus(t.Context())
				if err != nil {
					t.Errorf("status: %v", err)
					return
				}
				active = 0
				for _, k := range now {
					if k.GetState() == "active" && k.GetId() == last[k.GetKind()] {
						active++
					}
				}
			}
		}
	}()
	kills := killAll(t, c, finished)
	if _, err := op.SetSetting(t.Context(), "rewrap_per_second", "100000"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "all older value keys to retire", func() bool {
		for id, k := range keysOf(t, op) {
			if k.GetKind() == "value" && id != last["value"] && k.GetState() != "retired" {
				return false
			}
		}
		return true
	})
	testcluster.Until(t, "all older storage keys to retire", func() bool { // the load makes the log go on
		for id, k := range keysOf(t, op) {
			if k.GetKind() == "storage" && id != last["storage"] && k.GetState() != "retired" {
				return false
			}
		}
		return true
	})
	t.Logf("%d rotations, %d kills, %d puts", rotations, kills, l.stop())
	for _, n := range []string{"n1", "n2", "n3"} {
		checkValues(t, c, l, n)
	}
	checkAudit(t, c, l.writers)
	checkNothingReadable(t, dir)
}

// TestCheckpoints checks that a kept checkpoint verifies the audit before it. One that was tampered with, is from
// another cluster or has too few signatures is refused, with the reason.
func TestCheckpoints(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	dir, s := c.Dir, newScript(t, c.Dir)
	const op, aud = operator, "/hexr/auditor/ben"
	other := t.TempDir()
	testcluster.StartProcesses(t, dev.Config{Dir: other, Nodes: 1, Program: binary(t)})
	bot := c.Client("acme/bot")
	if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	seen := filepath.Join(dir, "seen")
	keep := func(text string) {
		t.Helper()
		if err := os.WriteFile(seen, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	signed := s.run(aud, 0, "audit", "checkpoint").stdout
	keep(signed)
	out := s.run(op, 0, "audit", "verify", "--checkpoint", seen).stdout
	if !strings.Contains(out, "of 3 members") || !strings.Contains(out, "matches the log") {
		t.Errorf("verify prints %q", out)
	}
	s.run("acme/bot", 4, "audit", "checkpoint")

	body, signatures, _ := strings.Cut(signed, "\n\n")
	lines, sigs := strings.Split(body, "\n"), strings.SplitAfter(signatures, "\n")
	note := func(body []string, sigs ...string) string {
		return strings.Join(body, "\n") + "\n\n" + strings.Join(sigs, "")
	}
	with := func(i int, line string) []string {
		changed := slices.Clone(lines)
		changed[i] = line
		return changed
	}
	theirs := newScript(t, other).run(aud, 0, "audit", "checkpoint").stdout
	for name, bad := range map[string]struct{ text, says string }{
		"another root":      {note(with(2, strings.Repeat("A", 43)+"="), sigs...), "tampered with"},
		"another size":      {note(with(1, "1"), sigs...), "tampered with"},
		"one signature":     {note(lines, sigs[0]), "1 of the 2 required member signatures"},
		"one of them twice": {note(lines, sigs[0], sigs[0]), "1 of the 2 required member signatures"},
		"no signature":      {body + "\n", "not signed"},
		"another cluster":   {theirs, "another cluster"},
		"their signature":   {note(lines, theirs[strings.Index(theirs, "\n\n")+2:]), "no signature from a member"},
		"nothing":           {"", "not signed"},
		"noise":             {"\x00\n\n\x00", "checkpoint"},
	} {
		keep(bad.text)
		if errs := s.run(op, 1, "audit", "verify", "--checkpoint", seen).stderr; !strings.Contains(errs, bad.says) {
			t.Errorf("%s: %s", name, errs)
		}
	}

	// After the members change, a checkpoint is verified against the members of its own time.
	keep(signed)
	if _, err := c.AddNode(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.run(op, 0, "members", "remove", "n2")
	out = s.run(op, 0, "audit", "verify", "--checkpoint", seen, "--allow-missing").stdout
	if !strings.Contains(out, "of 3 members") {
		t.Errorf("after changes of members: %q", out)
	}
	again := s.run(aud, 0, "audit", "checkpoint").stdout
	keep(again)
	if out = s.run(op, 0, "audit", "verify", "--checkpoint", seen, "--allow-missing").stdout; !strings.Contains(out, "n4") {
		t.Errorf("a checkpoint of the new members: %q", out)
	}
}
