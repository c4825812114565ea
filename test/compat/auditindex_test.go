//go:build compat

package compat

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// turnRows is more than a run of the index, so each turn finishes a run that the turn before began.
const turnRows = 18_000

// TestStoredAuditIndex: filtered queries find the rows that a release has indexed, also after this version has continued its last run.
func TestStoredAuditIndex(t *testing.T) {
	if releasedLevel(t) < 3 {
		t.Skip("today's client, which writes the rows, needs feature level 3")
	}
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	h := newAuditHistory(c)
	h.write(turnRows)
	nodes[0].restart(current(t))
	h.checkQueries(nodes[0], current(t))
	h.write(turnRows)
	h.checkQueries(nodes[0], current(t))
}

// TestAuditIndexInTurns: the released program and this one write one store in turns, and exchange snapshots of it. Both command
// lines get from both nodes what a full scan finds.
func TestAuditIndexInTurns(t *testing.T) {
	t.Parallel()
	n1 := startLastWeek(t)
	h := newAuditHistory(clusterOf(n1))
	h.succeeds()(h.client(operator).SetSetting(t.Context(), "audit_keep", "168h"))
	h.write(audit.RemovalUnit)
	page, err := h.client(auditor).AuditPage(t.Context(), &hexrv1.QueryRequest{Outcome: "denied"})
	if err != nil || page.GetNextCursor() != "" {
		t.Fatalf("this version's runs were scanned: %v", err)
	}
	for _, program := range []string{released(t), current(t), released(t), current(t)} {
		n1.restart(program)
		h.write(turnRows)
		h.checkQueries(n1, released(t), current(t))
	}

	t.Log("a released node installs this version's snapshot, and removes last week's rows")
	n2 := h.joinBySnapshot(n1, "n2", released(t))
	clusterOf(n1, n2).lead(n2)
	h.run(released(t), auditor, "audit", "archive", "--to", t.TempDir())
	reader := h.client(auditor)
	testcluster.Until(t, "rows to be removed", func() bool {
		page, err := reader.AuditPage(t.Context(), &hexrv1.QueryRequest{PageSize: 1})
		return err == nil && page.GetRemoved() == audit.RemovalUnit
	})
	h.rows = h.rows[audit.RemovalUnit:]
	lastTurn := time.Now()
	h.write(turnRows)

	t.Log("this version installs the released node's snapshot")
	nodes := []*node{n1, n2, h.joinBySnapshot(n2, "n3", current(t))}
	for _, n := range nodes {
		h.checkQueries(n, released(t), current(t))
	}
	checkSummaries(t, lastTurn, n1, n2)
	for _, n := range nodes {
		n.Stop()
		n.checkUnreadable("agent/quiet", "agent/busy", "quiet-key")
	}
}

// startLastWeek initializes a node whose clock is eight days behind, so that its rows are old enough to remove.
func startLastWeek(t *testing.T) *node {
	n := newNode(t, testcluster.NewAuthority(t), "n1")
	n.env = append(n.env, "HEXRD_FAULT_CLOCK="+writeFile(t, "-192h")) // only the test build reads it
	n.launch(variable(t, "HEXRD_LAST_RELEASE_TEST_BIN"))              // so that the cluster has that release's feature level
	n.await("n1 to listen", func() bool { return strings.Contains(n.output(), "hexrd init") })
	clusterOf(n).run(current(t), operator, "init", "--addr", n.addr)
	n.await("n1 to be ready", n.ready)
	n.restart(variable(t, "HEXRD_TEST_BIN"))
	return n
}

// auditHistory is a cluster, and its audit rows before a time, from queries that use no index.
type auditHistory struct {
	cluster
	rows  []*hexrv1.AuditRow
	until *timestamppb.Timestamp
}

// newAuditHistory prepares a cluster for write.
func newAuditHistory(c cluster) *auditHistory {
	ctx, ok := c.t.Context(), c.succeeds()
	for _, name := range []string{"rate_per_second", "rate_burst"} {
		ok(c.client(operator).SetSetting(ctx, name, "1000000"))
	}
	ok(c.client(operator).AddIdentity(ctx, &hexrv1.IdentityRule{Id: domain + "/ns/quiet/sa/{agent}", Class: "agent", Tenant: "quiet"}))
	return &auditHistory{cluster: c}
}

// write adds a busy agent's gets, and a few accesses of a quiet tenant between them.
func (h *auditHistory) write(rows int) {
	ctx, ok := h.t.Context(), h.succeeds()
	busy := h.client(agent("busy", "bot/main"))
	quiet := []*client.Client{h.client(agent("quiet", "bot/main")), h.client("/ns/quiet/sa/bot"), h.client(agent("quiet", "bottle/main"))}
	ok(busy.Put(ctx, "key", []byte("v"), client.PutOptions{}))
	gets := slices.Repeat([]string{"key"}, 2000)
	for i := 0; i*len(gets) < rows; i++ {
		ok(busy.BatchGet(ctx, gets, ""))
		ok(quiet[i%len(quiet)].Put(ctx, "quiet-key", []byte("v"), client.PutOptions{}))
		ok(quiet[i%len(quiet)].BatchGet(ctx, gets[:1], domain+agent("busy", "*"))) // denied
	}
	added := &hexrv1.QueryRequest{Since: h.until, Until: timestamppb.Now(), PageSize: 1000}
	for row, err := range h.client(auditor).AuditQuery(ctx, added) {
		check(h.t, err)
		h.rows = append(h.rows, row)
	}
	h.until = added.GetUntil()
}

func (h *auditHistory) joinBySnapshot(leader *node, id, program string) *node {
	testcluster.Until(h.t, leader.id+" to compact its log", func() bool { return leader.firstIndex() > 1 })
	n := invite(clusterOf(leader), leader.ca, id)
	n.start(program)
	return n
}

// checkQueries asks one node with the command line of each program.
func (h *auditHistory) checkQueries(n *node, programs ...string) {
	h.t.Helper()
	by := func(name string) func(*hexrv1.AuditRow) bool {
		return func(r *hexrv1.AuditRow) bool { return strings.Contains(r.GetCaller()+r.GetTakenFor(), name) }
	}
	c, process := clusterOf(n), domain+agent("quiet", "bot/main")
	for filter, selects := range map[string]func(*hexrv1.AuditRow) bool{
		"--caller=agent/quiet":     by("/agent/quiet/"),
		"--caller=agent/quiet/bot": by("/agent/quiet/bot/"),
		"--caller=" + process:      by(process),
		"--outcome=denied":         func(r *hexrv1.AuditRow) bool { return r.GetOutcome() == "denied" },
		"--operation=put":          func(r *hexrv1.AuditRow) bool { return r.GetOperation() == "put" },
		"--path=quiet-key":         func(r *hexrv1.AuditRow) bool { return r.GetPath() == "quiet-key" },
	} {
		var want []uint64
		for _, r := range h.rows {
			if selects(r) {
				want = append(want, r.GetIndex())
			}
		}
		for _, program := range programs {
			var got []uint64
			for line := range strings.Lines(c.run(program, auditor, "audit", "query", filter, "--until", h.until.AsTime().Format(time.RFC3339Nano), "-o", "json")) {
				got = append(got, decode[struct{ Index uint64 }](h.t, line).Index)
			}
			if len(want) == 0 || !slices.Equal(got, want) {
				h.t.Fatalf("%s audit query %s at %s: got the rows %v, want %v", program, filter, n.id, got, want)
			}
		}
	}
}

// checkSummaries compares each command line's summary at the other version's node. Nothing is NEW since the time.
func checkSummaries(t *testing.T, since time.Time, upgraded, old *node) {
	args := []string{"audit", "summary", "--since", since.Format(time.RFC3339Nano)}
	want := clusterOf(upgraded).run(released(t), auditor, args...)
	if got := clusterOf(old).run(current(t), auditor, args...); got != want {
		t.Errorf("the summary is\n%s\nwant\n%s", got, want)
	}
	used, _, _ := strings.Cut(want, "\n\n")
	for _, n := range []*node{upgraded, old} {
		if got := clusterOf(n).run(current(t), auditor, append(args, "--window-only")...); got != used+"\n" {
			t.Errorf("the window's summary at %s is\n%s\nwant\n%s", n.id, got, used)
		}
	}
}

// checkUnreadable searches the files of a stopped node.
func (n *node) checkUnreadable(texts ...string) {
	check(n.t, filepath.WalkDir(n.dir, func(path string, f fs.DirEntry, err error) error {
		if err != nil || !f.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		for _, text := range texts {
			if bytes.Contains(data, []byte(text)) {
				n.t.Errorf("%s contains %q", path, text)
			}
		}
		return err
	}))
}
