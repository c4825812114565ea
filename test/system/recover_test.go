package system

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// recoverN1 runs `hexrd recover` on the directory of n1, with that node's identity.
func recoverN1(t *testing.T, c *testcluster.Processes, args ...string) (string, error) {
	t.Helper()
	var err error
	out := withRecoverCommand(t, c, args, func(cmd *exec.Cmd) { err = cmd.Run() })
	return out, err
}

// withRecoverCommand prepares that command, and passes it to do, which starts it. It returns what the command printed.
func withRecoverCommand(t *testing.T, c *testcluster.Processes, args []string, do func(*exec.Cmd)) string {
	t.Helper()
	const id = "n1"
	w, err := c.Serve(t.Context(), "/hexr/node/"+id)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	own := filepath.Join(c.Dir, "nodes", id)
	cmd, out := withSocket(t, t.Context(), w, append([]string{
		"recover", "--data-dir", filepath.Join(own, "data"), "--unseal", "file:" + filepath.Join(own, "wrapper.key"), "--bind", memberAddress(t, c, id),
	}, args...)...)
	do(cmd)
	return out.String()
}

func memberAddress(t *testing.T, c *testcluster.Processes, id string) string {
	t.Helper()
	for _, n := range c.Nodes(t.Context()) {
		if n.ID == id {
			return n.Address
		}
	}
	t.Fatalf("there is no %s", id)
	return ""
}

// loseDisk deletes a node's data directory.
func loseDisk(t *testing.T, c *testcluster.Processes, id string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(c.Dir, "nodes", id, "data")); err != nil {
		t.Fatal(err)
	}
}

func replaceToken(t *testing.T, c *testcluster.Processes, op *client.Client, id string) {
	t.Helper()
	token, err := op.ReplaceToken(t.Context(), id, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(c.Dir, "nodes", id, "join-token"), []byte(token.GetToken()), 0o600); err != nil {
		t.Fatal(err)
	}
}

// getWithoutQuorum reads a secret as a script would.
func getWithoutQuorum(t *testing.T, c *testcluster.Processes) (code int, took time.Duration) {
	t.Helper()
	w, err := c.Serve(t.Context(), "/agent/acme/bot/main")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	get, _ := withSocket(t, t.Context(), w, "get", "k", "--addr", memberAddress(t, c, "n1"))
	begin := time.Now()
	if err := get.Run(); get.ProcessState == nil {
		t.Fatal(err)
	}
	return get.ProcessState.ExitCode(), time.Since(begin)
}

// TestRecoverFromALostQuorum deletes two of three data directories. One command and two joins bring
// the cluster back, with what the survivor had, and checkpoints from before verify.
func TestRecoverFromALostQuorum(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	ctx, agent, op := t.Context(), c.Client("acme/bot"), c.Client("/hexr/operator/ann")
	if _, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "all nodes to have it", func() bool {
		m, err := op.Members(ctx)
		return err == nil && m.GetFailuresBorne() == 1 && m.GetMembers()[0].GetLag()+m.GetMembers()[1].GetLag()+m.GetMembers()[2].GetLag() == 0
	})
	checkpoint, err := op.AuditCheckpoint(ctx, nil)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "checkpoint")
	if err := os.WriteFile(file, []byte(checkpoint.GetCheckpoint()), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := recoverN1(t, c, "--yes"); err == nil || !strings.Contains(out, "another process is using this directory") {
		t.Fatalf("a node that runs is recovered: %v: %s", err, out)
	}
	signalNodes(t, c, "KILL", "n1")
	if out, err := recoverN1(t, c, "--yes"); err == nil || !strings.Contains(out, "so it is not lost") {
		t.Fatalf("a node is recovered while others run: %v: %s", err, out)
	}
	signalNodes(t, c, "KILL", "n2", "n3")
	if code, took := getWithoutQuorum(t, c); code != exitUnavailable || took >= 12*time.Second { // it would have waited for an election
		t.Errorf("a get without a quorum: exit code %d after %v", code, took)
	}
	data := func(id string) string { return filepath.Join(c.Dir, "nodes", id, "data") }
	out, err := exec.CommandContext(ctx, binary(t), "recover", "--data-dir", data("n1"), "--data-dir", data("n2")).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("has the most recent log")) {
		t.Fatalf("two survivors: %v: %s", err, out)
	}
	// n3's disk comes back later.
	if err := os.Rename(data("n3"), data("n3")+".lost"); err != nil {
		t.Fatal(err)
	}
	loseDisk(t, c, "n2")
	if out, err := recoverN1(t, c); err == nil || !strings.Contains(out, "nothing was changed") {
		t.Fatalf("nobody said yes: %v: %s", err, out)
	}
	withRecoverCommand(t, c, nil, func(cmd *exec.Cmd) { interruptQuestion(t, cmd) })
	text, err := recoverN1(t, c, "--yes", "--reason", "a fire")
	if err != nil || !strings.Contains(text, " 1 secrets") || !strings.Contains(text, "member    n3 at ") || strings.Contains(text, "unknown") {
		t.Fatalf("recover: %v: %s", err, text)
	}
	if !strings.Contains(text, "`hexrd open`") || strings.Contains(text, "raises the feature level") {
		t.Errorf("recover says: %s", text)
	}
	startNodes(t, c, "n1")
	testcluster.Open(t, op)
	if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
		t.Fatalf("after the recovery: %v", err)
	}

	// The disk of n3 is of the epoch before: n3 ends, since it has no quorum.
	if err := os.Rename(data("n3")+".lost", data("n3")); err != nil {
		t.Fatal(err)
	}
	if _, err := c.StartNode(ctx, "n3"); err == nil {
		t.Fatal("a node of the epoch before is healthy")
	}
	log, err := os.ReadFile(filepath.Join(c.Dir, "nodes", "n3", "node.log"))
	if err != nil || !bytes.Contains(log, []byte("the cluster was recovered without this node")) {
		t.Errorf("n3 does not say why it ended: %v", err)
	}
	st, err := op.Status(ctx)
	if err != nil || !strings.Contains(st.GetWarning(), "a second cluster") {
		t.Errorf("status warns of %q, %v", st.GetWarning(), err)
	}
	for _, id := range []string{"n2", "n3"} {
		loseDisk(t, c, id)
		replaceToken(t, c, op, id)
		startNodes(t, c, id)
	}
	testcluster.Until(t, "three voters", func() bool {
		m, err := op.Members(ctx)
		return err == nil && m.GetFailuresBorne() == 1
	})
	signalNodes(t, c, "KILL", "n1") // the two others have all of it
	if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
		t.Fatalf("without the survivor: %v", err)
	}
	startNodes(t, c, "n1")
	auditor := c.Client("/hexr/auditor/ben")
	found := ""
	for r, err := range auditor.AuditQuery(ctx, &hexrv1.QueryRequest{Operation: "cluster.recover", PageSize: 10}) {
		if err != nil {
			t.Fatal(err)
		}
		found += r.GetDetail() + "|"
	}
	if found != "a fire; lost: n2, n3; closed, feature_level=4|" {
		t.Errorf("the audit has %q", found)
	}
	newScript(t, c.Dir).says("/hexr/auditor/ben", 0, "only in an earlier archive", "audit", "query", "--caller", "agent/acme/bot")
	testcluster.Until(t, "the old checkpoint to verify on all nodes", func() bool {
		nodes, _ := verifiedNodes(t, c, "--checkpoint", file)
		return nodes == 3
	})
}

// TestRecoverWhileItRuns loses two of three disks while the third node keeps running, like a pod that nobody can stop.
// The node must release its files for `hexrd recover`, and then lead.
func TestRecoverWhileItRuns(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t)
	ctx, agent := t.Context(), c.Client("acme/bot")
	if _, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	admin := c.Nodes(ctx)[0].Admin
	if out, err := recoverN1(t, c, "--yes", "--admin-socket", admin); err == nil || !strings.Contains(out, "nothing to recover") {
		t.Fatalf("a cluster that works is recovered: %v: %s", err, out)
	}
	for _, id := range []string{"n2", "n3"} {
		signalNodes(t, c, "KILL", id)
		loseDisk(t, c, id)
	}
	testcluster.Until(t, "n1 to be recovered", func() bool {
		out, err := recoverN1(t, c, "--yes", "--admin-socket", admin)
		if err != nil && !strings.Contains(out, "nothing to recover") { // it has not noticed yet
			t.Fatalf("%v: %s", err, out)
		}
		return err == nil
	})
	testcluster.Open(t, c.Client("/hexr/operator/ann"))
	if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
	if n := c.Nodes(ctx)[0]; n.State != "running" {
		t.Errorf("n1 is %s", n.State)
	}
}

// TestReplacedRecoveryKeyStaysReplaced: a node that crashes soon after the change does not go back to the old shares.
func TestReplacedRecoveryKeyStaysReplaced(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	admin := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), binary(t), append(args, "--admin-socket", c.Nodes(t.Context())[0].Admin)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
		return string(out)
	}
	for _, signal := range []string{"TERM", "KILL"} {
		before := admin("unseal", "list")
		admin("recovery", "create", "--replace")
		var after string
		testcluster.Until(t, "the new key alone to open n1", func() bool {
			after = admin("unseal", "list")
			return after != before && strings.Count(after, "recovery:") == 1
		})
		signalNodes(t, c, signal, "n1")
		startNodes(t, c, "n1")
		if got := admin("unseal", "list"); got != after {
			t.Fatalf("after %s these open n1:\n%swant:\n%s", signal, got, after)
		}
	}
}
