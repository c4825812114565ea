package system

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const (
	onCall = "/hexr/operator/ann"

	scrubOften, scrubNever = "200ms", "24h"
)

var oftenSnapshots = []string{"--snapshot-entries", "20", "--trailing-entries", "3", "--snapshot-interval", "100ms"}

// rotting is a cluster whose files a test damages. It has a recovery key, and the secret k.
type rotting struct {
	disks
	cli     script
	op, bot *client.Client
	shares  string
}

func startRotting(t *testing.T, nodes int, scrubPause string, nodeArgs ...string) rotting {
	t.Helper()
	program := filepath.Join(t.TempDir(), "hexrd")
	if err := testdisk.WriteExecutable(program, []byte("#!/bin/sh\nHEXRD_FAULT_SCRUB="+scrubPause+" exec '"+binary(t)+"' \"$@\"\n")); err != nil {
		t.Fatal(err)
	}
	c := testcluster.StartProcesses(t, dev.Config{Program: program, Nodes: nodes, NodeArgs: nodeArgs})
	r := rotting{disks: disks{t, c, c.Dir}, cli: newScript(t, c.Dir), op: c.Client(onCall), bot: c.Client("acme/bot")}
	r.shares = newDrill(t, c).file("shares", testcluster.Shares(r.cli.run(onCall, 0, "recovery", "create", "--admin-socket", r.admin("n1")).output()))
	r.put("first")
	return r
}

func (r rotting) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r rotting) admin(id string) string { return r.c.Nodes(r.t.Context())[id[1]-'1'].Admin }

func (r rotting) put(value string) {
	r.t.Helper()
	_, err := r.bot.Put(r.t.Context(), "k", []byte(value), client.PutOptions{})
	r.must(err)
}

func (r rotting) reads(want string) {
	r.t.Helper()
	if got, err := r.bot.Get(r.t.Context(), "k"); err != nil || got.Text() != want {
		r.t.Fatalf("k is %q, want %q: %v", got.Text(), want, err)
	}
}

// damage restarts a node with a bad block, and returns its table's name.
func (r rotting) damage(id string, where testcluster.Damage) string {
	r.t.Helper()
	signalNodes(r.t, r.c, "TERM", id)
	table := testcluster.DamageStore(r.t, r.data(id), where)
	startNodes(r.t, r.c, id)
	return table
}

// shows waits until a line of `hexrd status` matches.
func (r rotting) shows(line string) {
	r.t.Helper()
	testcluster.Until(r.t, "the status to show "+line, func() bool {
		return regexp.MustCompile("(?m)^" + line).MatchString(r.cli.finish(r.cli.hexrd(onCall, "status")).stdout)
	})
}

func (r rotting) hasMetric(line string) {
	r.t.Helper()
	metrics, err := unixsocket.Get(r.t.Context(), r.admin("n1"), "/metrics")
	if err != nil || !regexp.MustCompile("(?m)^"+line+"$").Match(metrics) {
		r.t.Errorf("n1 lacks the metric %s: %v", line, err)
	}
}

func (r rotting) logs(said func() string, text string) {
	r.t.Helper()
	testcluster.Until(r.t, "a node to log "+text, func() bool { return strings.Contains(said(), text) })
}

// newest returns the last of n1's files that match, or "".
func (r rotting) newest(pattern string) string {
	if files, _ := filepath.Glob(filepath.Join(r.data("n1"), pattern)); len(files) > 0 {
		return files[len(files)-1]
	}
	return ""
}

// snapshot writes until n1 has taken a new snapshot, and the next one is more than ten entries away. It needs oftenSnapshots.
func (r rotting) snapshot() {
	r.t.Helper()
	node := r.c.Client(onCall, memberAddress(r.t, r.c, "n1"))
	position := func() (snapshot, last uint64) {
		_, _ = fmt.Sscanf(filepath.Base(r.newest("snapshots/*[0-9]")), "%d-", &snapshot)
		s, err := node.Status(r.t.Context())
		r.must(err)
		return snapshot, s.GetLastIndex()
	}
	r.put("busy")
	_, before := position()
	testcluster.Until(r.t, "a snapshot", func() bool {
		snapshot, last := position()
		if snapshot > before && last < snapshot+10 {
			return true
		}
		if last < snapshot+20 {
			r.put("busy")
		}
		return false
	})
}

// TestScrub damages each kind of file under a running node, which must report it and keep serving. Once the file is whole again, the
// next scrub clears the finding.
func TestScrub(t *testing.T) {
	t.Parallel()
	r := startRotting(t, 1, scrubOften, oftenSnapshots...)
	r.snapshot()
	table := r.damage("n1", testcluster.InColdRows)
	r.shows("WARNING +n1 is damaged \\(" + table + "\\)")
	r.shows("n1 .* damaged$")
	r.cli.says("acme/bot", 0, "n1 is damaged", "status")
	r.hasMetric("hexrd_damaged 1")
	r.reads("busy")
	content, err := os.ReadFile(r.newest("store/db/" + table))
	r.must(err)
	testdisk.FlipBit(t, r.newest("store/db/"+table), int64(bytes.Index(content, []byte("biller 100."))))
	r.shows(`n1 .* clean as of \d{4}-`)

	r.snapshot()
	for _, f := range []struct {
		file, reported string
		offset         int64
	}{
		{"snapshots/*[0-9]/meta", "snapshots", -1},
		{"snapshots/*[0-9]/checkpoint/MANIFEST-*", "snapshots", -20},
		{"raft/stable.db", "raft/stable.db", 60},
		{"keyring", "keyring", -1},
	} {
		file := r.newest(f.file)
		r.must(os.Chmod(file, 0o600))
		testdisk.FlipBit(t, file, f.offset)
		r.shows("WARNING +n1 is damaged \\(" + f.reported + "\\)")
		testdisk.FlipBit(t, file, f.offset)
		r.shows("n1 .* clean as of")
	}

	manifest := r.newest("store/db/MANIFEST-*") // only a checkpoint reads it, so no scrub may clear that finding
	testdisk.FlipBit(t, manifest, 20)
	r.cli.says(onCall, exitFailed, "see the log of node n1", "backup", "create", "--to", t.TempDir()+"/")
	found := time.Now()
	testcluster.Until(t, "a later scrub", func() bool { return memberOf(t, r.op, "n1").GetScrubbedAt().AsTime().After(found) })
	r.cli.says(onCall, 0, "n1 is damaged (MANIFEST)", "status")
	testdisk.FlipBit(t, manifest, 20)
	r.backUp("n1")
	r.reads("busy")
	r.hasMetric("hexrd_damaged 0")
	r.hasMetric(`hexrd_last_scrub_seconds [\d.]+e\+09`)
}

// TestSnapshotsKeepFailing damages the live MANIFEST, which each snapshot copies.
func TestSnapshotsKeepFailing(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 1, scrubNever, oftenSnapshots...)
	r.shows("n1 .* not yet scrubbed$")
	r.hasMetric("hexrd_last_scrub_seconds 0")
	manifest := r.newest("store/db/MANIFEST-*")
	testdisk.FlipBit(t, manifest, 20)
	for range 25 {
		r.put("busy")
	}
	r.shows("WARNING +the snapshots of n1 keep failing")
	r.hasMetric("hexrd_snapshots_failing 1")
	testdisk.FlipBit(t, manifest, 20)
	testcluster.Until(t, "the warning to end", func() bool { return !memberOf(t, r.op, "n1").GetSnapshotsFailing() })
}

// TestMissingFiles: a node names the file that it lacks, says what to do, and makes no new one.
func TestMissingFiles(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 1, scrubNever, oftenSnapshots...)
	r.snapshot()
	signalNodes(t, r.c, "TERM", "n1")
	for _, pattern := range []string{"audit-key", "store/db/MANIFEST-*", "snapshots/*[0-9]/meta", "snapshots/*[0-9]/checkpoint/MANIFEST-*"} {
		file, aside := r.newest(pattern), filepath.Join(r.dir, "aside")
		r.must(os.Rename(file, aside))
		r.refuses("n1", filepath.Base(file), "move the data directory away")
		if t.Failed() {
			return
		}
		r.cli.run("/hexr/node/n1", exitFailed, append([]string{"start"}, r.nodeFlags("n1")...)...)
		if _, err := os.Stat(file); err == nil {
			t.Errorf("the node made a new %s", pattern)
		}
		r.must(os.Rename(aside, file))
	}
	startNodes(t, r.c, "n1")
	r.reads("busy")
}
