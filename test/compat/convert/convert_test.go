//go:build compat

// Package convert_test converts real clusters of release 8f0e94c. `make test-compat` runs it.
package convert_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestConvert(t *testing.T) {
	tools := t.TempDir()
	succeed(t, "../../../cmd/hexrd-export/build.sh", filepath.Join(tools, "hexrd-export"))
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))
	old := runOldCluster(t, testcluster.NewAuthority(t))
	before := testcluster.Fingerprint(t, old.root)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *oldCluster)
	}{
		{"old directory is recognised", testRecognised}, {"all nodes", testAllNodes}, {"from a snapshot", testFromSnapshot},
		{"minority", testMinority}, {"refusals", testRefusals}, {"killed", testKilled}, {"dev directory", testDevDirectory},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, old) })
		if !maps.Equal(before, testcluster.Fingerprint(t, old.root)) {
			t.Fatalf("%s: the old directories changed", test.name)
		}
	}
}

// target is a node of today with an empty directory.
func (c *oldCluster) target(t *testing.T) *node { return newNode(t, c.n1.ca, t.TempDir(), "m1") }

func (n *node) auditFile() string { return n.dir + "-audit.jsonl" }

// convertArgs are the arguments of a conversion into n. Flags in args override the usual ones.
func (n *node) convertArgs(keys string, args ...string) []string {
	return slices.Concat([]string{"convert", "--old-keys", keys, "--audit-file", n.auditFile()}, n.newFlags(), args)
}

func testAllNodes(t *testing.T, old *oldCluster) {
	m1 := old.target(t)
	root := filepath.Dir(m1.dir)
	t.Setenv("TMPDIR", root) // so that the search for values finds temporary files too
	out := succeed(t, program(t, "HEXRD_BIN"), m1.convertArgs(old.keys(), old.n1.dir, old.n3.dir, old.n2.dir)...)
	t.Log(out)
	if !strings.Contains(out, "no longer exist: "+dropped) || strings.Contains(out, marker) {
		t.Errorf("output: %s", out)
	}
	searchFiles(t, root, marker)
	m1.startNew(t)
	compare(t, old.state, dump(t, m1))

	m2 := newNode(t, old.n1.ca, root, "m2")
	m2.startNew(t, "--join", m1.addr, "--token-file", m1.invite(t, m2))
	m1.awaitVoters(t, 2)
	testcluster.Until(t, "m2 to lead", func() bool { // the leader's store provides the values
		_, _ = m1.as(t, operator).TransferLeadership(t.Context(), &hexrv1.TransferLeadershipRequest{NodeId: "m2"})
		return m2.status(t).GetLeader() == "m2"
	})
	compare(t, old.state, dump(t, m2))
	checkAuditFile(t, old, m1)
	checkAccess(t, m2)
	checkChanges(t, m2)
	succeed(t, program(t, "HEXRD_BIN"), "audit", "verify", "--addr", m1.addr, "--socket", m1.ca.Socket(operator, time.Hour))
	kill(m1.process)
	kill(m2.process)
	searchFiles(t, root, marker)
	for _, dir := range []string{m1.dir, m2.dir} {
		searchFiles(t, dir, "current-destroyed")
		searchFiles(t, dir, "acme/bot")
	}
}

// testFromSnapshot converts n2 without its store. The first release's rotations need the level of a new cluster.
func testFromSnapshot(t *testing.T, old *oldCluster) {
	m1, copied := old.target(t), filepath.Join(t.TempDir(), "n2")
	succeed(t, "cp", "-a", old.n2.dir, copied)
	succeed(t, "rm", "-r", filepath.Join(copied, "store"))
	succeed(t, program(t, "HEXRD_BIN"), m1.convertArgs(old.keys(), copied, old.n1.dir)...)
	m1.startNew(t)
	compare(t, old.state, dump(t, m1))
	if s := m1.status(t); s.GetLevel() != s.GetMaxLevel() {
		t.Errorf("the converted cluster is at level %d of %d", s.GetLevel(), s.GetMaxLevel())
	}
	checkAccess(t, m1)
}

func testMinority(t *testing.T, old *oldCluster) {
	m1 := old.target(t)
	succeed(t, program(t, "HEXRD_BIN"), m1.convertArgs(old.n3.key, old.n3.dir, "--allow-minority")...)
	m1.startNew(t)
	compare(t, old.state, dump(t, m1))
}

// checkAccess checks the last write before the kill, and that scopes, owners and blocks still decide.
func checkAccess(t *testing.T, n *node) {
	ctx, bot := t.Context(), n.as(t, agent)
	if got := must(n.as(t, "/agent/acme/late/main").Get(ctx, &hexrv1.GetRequest{Path: "last"})); !bytes.Equal(got.GetValue(), value("just before the kill")) {
		t.Error("the last write has another value")
	}
	_, sibling := bot.Get(ctx, &hexrv1.GetRequest{Path: "private"})
	_, owned := bot.Put(ctx, &hexrv1.PutRequest{Path: "provisioned"})
	_, block := n.as(t, blocked).Get(ctx, &hexrv1.GetRequest{Path: "shared"})
	for _, err := range []error{sibling, owned, block} {
		if status.Code(err) != codes.PermissionDenied {
			t.Errorf("got %v, want a denial", err)
		}
	}
	watch := must(bot.Watch(ctx, &hexrv1.WatchRequest{After: "3"}))
	if e := must(watch.Recv()); e.GetType() != hexrv1.WatchEvent_RESYNC {
		t.Errorf("a watch with an old cursor got %v", e)
	}
}

// checkChanges continues where the old cluster stopped.
func checkChanges(t *testing.T, n *node) {
	ctx, bot := t.Context(), n.as(t, agent)
	bot.put(t, "history", "", "new", nil)
	bot.put(t, "purged", "", "new", nil)
	if r := bot.rotate(t, "overdue", "new"); r.GetPrevious() != 2 {
		t.Errorf("rotation: %v", r)
	}
	must(bot.RotateCommit(ctx, &hexrv1.RotateCommitRequest{Path: "staged", Generation: 1, Version: 3}))
	must(bot.RotateCommit(ctx, &hexrv1.RotateCommitRequest{Path: "leased", Generation: 1, Version: bot.stage(t, "leased", 1, "new")}))
	must(bot.Undelete(ctx, &hexrv1.UndeleteRequest{Path: "deleted"}))
	must(bot.Delete(ctx, &hexrv1.DeleteRequest{Path: "many/00"}))
	must(bot.Destroy(ctx, &hexrv1.DestroyRequest{Path: "many/01"}))
	if listed := must(bot.List(ctx, &hexrv1.ListRequest{Prefix: "many/", PageSize: 1000})).GetSecrets(); len(listed) != 68 {
		t.Errorf("%d secrets are listed, want 68", len(listed))
	}
	must(bot.Undelete(ctx, &hexrv1.UndeleteRequest{Path: "many/00"}))
	for path, want := range map[string]struct {
		version uint64
		text    string
	}{
		"history": {8, "new"}, "purged": {3, "new"}, "overdue": {3, "new"}, "staged": {3, "third"}, "leased": {3, "new"},
		"deleted": {2, "second"}, "many/00": {1, "0"},
	} {
		if got := must(bot.Get(ctx, &hexrv1.GetRequest{Path: path})); got.GetVersion() != want.version || !bytes.Equal(got.GetValue(), value(want.text)) {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
	must(bot.Get(ctx, &hexrv1.GetRequest{Path: "staged", Version: 2})) // in its grace period
}

func checkAuditFile(t *testing.T, old *oldCluster, n *node) {
	content := string(must(os.ReadFile(n.auditFile())))
	lines := strings.SplitAfter(content, "\n")
	for i, want := range old.rows {
		var got struct {
			Index, Version                                                    uint64
			Time                                                              time.Time
			Node, Caller, SVID, Operation, Path, Scope, Outcome, Peer, Detail string
		}
		if err := json.Unmarshal([]byte(lines[i+1]), &got); err != nil {
			t.Fatal(err)
		}
		if fmt.Sprint(got) != fmt.Sprintf("{%d %d %v %s %s %s %s %s %s %s %s %s}", want.Index, want.Version, want.Time.AsTime(),
			want.Node, want.Caller, want.Svid, want.Operation, want.Path, want.Scope, want.Outcome, want.Peer, want.Detail) {
			t.Errorf("row %d: got %v, want %v", i, got, want)
		}
	}
	if mode := must(os.Stat(n.auditFile())).Mode(); mode != 0o600 || !strings.Contains(content, `"path":"last"`) {
		t.Errorf("the audit file has mode %v, or lacks the last write", mode)
	}
	out := strings.Fields(succeed(t, "hexrd-export", "verify", n.auditFile(), "--checkpoint", old.checkpoint))
	if root, row := out[len(out)-1], auditRows(t, n)[1]; !strings.Contains(row.GetDetail(), "root "+root) {
		t.Errorf("the new audit does not name the root %s: %v", root, row)
	}
	for name, altered := range map[string]string{
		"a changed row":   strings.Replace(content, `"path":"history"`, `"path":"mystery"`, 1),
		"a repeated key":  strings.Replace(content, `"path":"history"`, `"path":"mystery","path":"history"`, 1),
		"a missing row":   strings.Replace(content, lines[5], "", 1),
		"a truncated end": strings.Join(lines[:len(lines)/2], ""),
	} {
		file := filepath.Join(t.TempDir(), "altered")
		if err := os.WriteFile(file, []byte(altered), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := execute(t, "hexrd-export", "verify", file, "--checkpoint", old.checkpoint); err == nil {
			t.Errorf("a file with %s verifies: %s", name, out)
		}
	}
}

func searchFiles(t *testing.T, dir, text string) {
	t.Helper()
	for name := range testcluster.Fingerprint(t, dir) {
		if must(os.Stat(name)).Mode().IsRegular() && bytes.Contains(must(os.ReadFile(name)), []byte(text)) {
			t.Errorf("%s holds %q in clear", name, text)
		}
	}
}
