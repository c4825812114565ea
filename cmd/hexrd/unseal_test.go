package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// unsealed is a cluster for tests of unsealers and recovery keys.
type unsealed struct {
	*testcluster.Cluster
	t   *testing.T
	bot *client.Client
}

func startUnsealed(t *testing.T, nodes int) unsealed {
	t.Helper()
	c := testcluster.Start(t, nodes)
	u := unsealed{c, t, c.Client("/agent/acme/bot/main")}
	if _, err := u.bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	return u
}

// run runs hexrd on a node's machine, and returns what it prints.
func (u unsealed) run(node string, want int, args ...string) string {
	u.t.Helper()
	return runInProcess(u.t, want, append(args, "--data-dir", u.Config(node).DataDir, "--admin-socket", u.Config(node).AdminSocket)...)
}

// restart starts a node again and reads through it.
func (u unsealed) restart(node string) {
	u.t.Helper()
	u.Stop(node)
	u.StartNode(node)
	testcluster.Until(u.t, node+" to answer", func() bool {
		got, err := u.Client("/agent/acme/bot/main", node).Get(u.t.Context(), "k")
		return err == nil && got.Text() == "v"
	})
}

// doesNotStart wants a node to end with this advice.
func (u unsealed) doesNotStart(node, advice string) {
	u.t.Helper()
	u.Stop(node)
	s, err := server.Open(u.t.Context(), *u.Config(node))
	if err == nil {
		err = errors.Join(errors.New("it starts"), s.Close(u.t.Context()))
	}
	if !strings.Contains(err.Error(), advice) {
		u.t.Errorf("%s: %v, want %q", node, err, advice)
	}
}

// TestUnsealers changes a running node's unsealers. A removed one must open nothing that the node writes afterwards,
// even with an old copy of the node's key file.
func TestUnsealers(t *testing.T) {
	t.Parallel()
	u := startUnsealed(t, 1)
	dir := t.TempDir()
	first, second := u.Config("n1").Unseal[0], "file:"+filepath.Join(dir, "second.key")
	if got := u.run("n1", 0, "unseal", "list"); got != first+"\n" {
		t.Errorf("at first %q", got)
	}
	if got := u.run("n1", 1, "unseal", "remove", first); !strings.Contains(got, "would have no way to unseal") {
		t.Errorf("the last one: %s", got)
	}
	for bad, why := range map[string]string{
		"file:relative": "absolute path", "nothing": "file:/PATH", "awskms:key": "the key's ARN", "file:" + filepath.Join(u.Config("n1").DataDir, "k"): "inside the data directory",
		first: "already",
	} {
		if got := u.run("n1", 1, "unseal", "add", bad); !strings.Contains(got, why) {
			t.Errorf("add %s: %s", bad, got)
		}
	}
	u.run("n1", 0, "unseal", "add", second)
	u.run("n1", 0, "unseal", "test")
	nodeKey := filepath.Join(u.Config("n1").DataDir, "node-key")
	old, err := os.ReadFile(nodeKey)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(strings.TrimPrefix(second, "file:"), filepath.Join(dir, "away")); err != nil {
		t.Fatal(err)
	}
	if got := u.run("n1", 1, "unseal", "test"); !strings.Contains(got, second+" cannot unseal this node") || !strings.Contains(got, first+" opens") {
		t.Errorf("one key is away: %s", got)
	}
	if got := u.run("n1", 1, "unseal", "remove", first); !strings.Contains(got, "nothing was removed") {
		t.Errorf("what stays is away: %s", got)
	}
	u.restart("n1") // either is enough
	if err := os.Rename(filepath.Join(dir, "away"), strings.TrimPrefix(second, "file:")); err != nil {
		t.Fatal(err)
	}
	u.run("n1", 0, "unseal", "remove", first)
	if got := u.run("n1", 0, "unseal", "list"); got != second+"\n" {
		t.Errorf("at last %q", got)
	}
	u.restart("n1") // with flags that name the first alone
	u.Stop("n1")
	if err := os.WriteFile(nodeKey, old, 0o600); err != nil {
		t.Fatal(err)
	}
	u.doesNotStart("n1", "this node's key cannot decrypt it")
}

// TestRecoveryKey: three of five shares open each node of the cluster when its own key is gone.
func TestRecoveryKey(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u := startUnsealed(t, 2)
	replaced := testcluster.Shares(u.run("n1", 0, "recovery", "create"))
	wrappedFor := func(node string) string { // the recovery key; empty while the node has none, or two
		names := strings.Fields(u.run(node, 0, "unseal", "list"))
		i := slices.IndexFunc(names, func(n string) bool { return strings.HasPrefix(n, "recovery:") })
		if i < 0 || len(names) != 2 {
			return ""
		}
		return names[i]
	}
	testcluster.Until(t, "n1 to wrap its key for the first one", func() bool { return wrappedFor("n1") != "" })
	if out := u.run("n1", exit.Failed, "recovery", "create"); !strings.Contains(out, "--replace") {
		t.Errorf("a second recovery key, by accident: %s", out)
	}
	first, nodeKey := wrappedFor("n1"), filepath.Join(u.Config("n1").DataDir, "node-key")
	old, err := os.ReadFile(nodeKey)
	if err != nil {
		t.Fatal(err)
	}
	shares := testcluster.Shares(u.run("n2", 0, "recovery", "create", "--shares", "4", "--threshold", "2", "--replace"))
	if len(replaced) != 5 || len(shares) != 4 {
		t.Fatalf("%d and %d shares", len(replaced), len(shares))
	}
	testcluster.Until(t, "both nodes to wrap their keys for the second one alone", func() bool {
		key := wrappedFor("n1")
		return key != "" && key != first && key == wrappedFor("n2")
	})
	own := strings.TrimPrefix(u.Config("n2").Unseal[0], "file:")
	if err := os.Remove(own); err != nil {
		t.Fatal(err)
	}
	u.doesNotStart("n2", "hexrd recovery open")
	dir := t.TempDir()
	file := func(name string, shares ...string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(strings.Join(shares, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	if got := u.run("n2", 1, "recovery", "open", "--unseal", "file:"+own, "--shares", file("one", shares[0])); !strings.Contains(got, "at least 2") {
		t.Errorf("one share: %s", got)
	}
	if got := u.run("n2", 1, "recovery", "open", "--unseal", "file:"+own, "--shares", file("old", replaced...)); !strings.Contains(got, "belong to a different recovery key") {
		t.Errorf("shares of the key before: %s", got)
	}
	u.run("n2", 0, "recovery", "open", "--unseal", "file:"+own, "--shares", file("one", shares[3])+","+file("two", shares[1]))
	u.restart("n2")

	u.Stop("n1") // play an attacker with an old copy of its key file, and the old shares
	if err := os.WriteFile(nodeKey, old, 0o600); err != nil {
		t.Fatal(err)
	}
	u.run("n1", 0, "recovery", "open", "--unseal", u.Config("n1").Unseal[0], "--shares", file("old", replaced...))
	u.doesNotStart("n1", "this node's key cannot decrypt it")
}

// TestRecoveryEndsAStolenUnsealer: after `recovery open`, the earlier key file and a copy of the node's key open nothing.
func TestRecoveryEndsAStolenUnsealer(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u, dir := startUnsealed(t, 1), t.TempDir()
	shares, nodeKey := filepath.Join(dir, "shares"), filepath.Join(u.Config("n1").DataDir, "node-key")
	err := os.WriteFile(shares, []byte(strings.Join(testcluster.Shares(u.run("n1", 0, "recovery", "create")), "\n")), 0o600)
	testcluster.Until(t, "the shares to open n1", func() bool { return strings.Contains(u.run("n1", 0, "unseal", "list"), "recovery:") })
	u.Stop("n1")
	stolen, unread := os.ReadFile(nodeKey)
	if err := errors.Join(err, unread); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"mistyped.key", "new.key"} {
		u.run("n1", 0, "recovery", "open", "--unseal", "file:"+filepath.Join(dir, name), "--shares", shares)
	}
	u.restart("n1")
	u.restart("n1")
	u.Stop("n1")
	if err := os.WriteFile(nodeKey, stolen, 0o600); err != nil {
		t.Fatal(err)
	}
	u.doesNotStart("n1", "this node's key cannot decrypt it")
}

// TestRecoverKeepsTheLastKeys: the survivor has lost its key file while it ran, and there is no recovery key.
func TestRecoverKeepsTheLastKeys(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u := startUnsealed(t, 2)
	u.Stop("n2")
	lost := u.Config("n1").Unseal[0]
	if err := os.Remove(strings.TrimPrefix(lost, "file:")); err != nil {
		t.Fatal(err)
	}
	var out string
	testcluster.Until(t, "n1 to miss its quorum", func() bool {
		out = u.run("n1", exit.Failed, "recover", "--yes", "--reason", "fire", "--unseal", lost, "--socket", u.Socket("/hexr/node/n1", time.Hour))
		return !strings.Contains(out, "nothing to recover")
	})
	if !strings.Contains(out, "hexrd unseal add") {
		t.Fatal(out)
	}
	u.run("n1", 0, "unseal", "add", "file:"+filepath.Join(t.TempDir(), "new.key"))
}
