package system

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func memberOf(t *testing.T, c *client.Client, id string) *hexrv1.Member {
	t.Helper()
	resp, err := c.Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range resp.GetMembers() {
		if m.GetId() == id {
			return m
		}
	}
	return nil
}

// TestMembership takes a cluster through what an operator does to it.
func TestMembership(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t)
	dir := c.Dir
	ctx := t.Context()
	op := c.Client("/hexr/operator/ann")
	agent := c.Client("acme/bot")
	if _, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	get := func(when string) {
		t.Helper()
		if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
			t.Fatalf("get %s: %v", when, err)
		}
	}

	before, err := op.Members(ctx)
	if err != nil || before.GetFailuresBorne() != 1 || before.GetVoters() != 3 {
		t.Fatalf("%v, %v", before, err)
	}
	leader, err := op.TransferLeadership(ctx, "")
	if err != nil || leader == before.GetLeader() {
		t.Fatalf("leadership went to %q: %v", leader, err)
	}
	get("after a transfer")
	if leader, err = op.TransferLeadership(ctx, "n1"); err != nil && leader != "n1" {
		t.Fatalf("leadership went to %q: %v", leader, err)
	}

	// SIGTERM: leadership moves on first, so nobody waits for an election.
	signalNodes(t, c, "TERM", "leader")
	get("after SIGTERM of the leader")
	startNodes(t, c, "n1")

	// Add a fourth node, and remove another.
	if _, err := c.AddNode(ctx); err != nil {
		t.Fatal(err)
	}
	if err := op.RemoveMember(ctx, "n2"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "n2 to be gone", func() bool { return memberOf(t, op, "n2") == nil })
	get("after a removal")
	for id, want := range map[string]bool{"n1": true, "n2": true, "n5": false} {
		if token, err := op.CreateToken(ctx, id, time.Hour); err != nil || token.GetNeedsReplace() != want {
			t.Errorf("a token for %s needs --replace: %t, %v", id, token.GetNeedsReplace(), err)
		}
	}
	if err := op.RemoveMember(ctx, "n9"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("removal of nobody: %v", err)
	}

	// Leave, on the node's own machine.
	if out, err := exec.CommandContext(ctx, binary(t), "leave", "--admin-socket", filepath.Join(dir, "n3-admin.sock")).CombinedOutput(); err != nil {
		t.Fatalf("leave: %v: %s", err, out)
	}
	testcluster.Until(t, "n3 to be gone", func() bool { return memberOf(t, op, "n3") == nil })
	testcluster.Until(t, "the processes of n2 and n3 to end", func() bool {
		gone := 0
		for _, n := range c.Nodes(ctx) {
			if (n.ID == "n2" || n.ID == "n3") && n.State == "exited" {
				gone++
			}
		}
		return gone == 2
	})
	get("after a leave")

	auditor := c.Client("/hexr/auditor/ben")
	rows := map[string]int{}
	for r, err := range auditor.AuditQuery(ctx, &hexrv1.QueryRequest{PageSize: 1000}) {
		if err != nil {
			t.Fatal(err)
		}
		rows[r.GetOperation()+" "+r.GetOutcome()]++
	}
	for _, want := range []string{
		"cluster.bootstrap granted", "token.create granted", "member.join granted", "key.release granted", "member.promote granted",
		"member.transfer granted", "member.remove granted", "member.leave granted",
	} {
		if rows[want] == 0 {
			t.Errorf("no row of %s: %v", want, rows)
		}
	}
}

// TestAddressChange starts a member's directory at another address: it keeps its
// ID, announces the address, and votes on.
func TestAddressChange(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	dir := c.Dir
	op := c.Client("/hexr/operator/ann")
	leader, err := op.TransferLeadership(t.Context(), "n2")
	if err != nil || leader != "n2" {
		t.Fatal(leader, err)
	}
	signalNodes(t, c, "KILL", "n1")
	w, err := c.Serve(t.Context(), "/hexr/node/n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	addr := testcluster.FreeAddress(t)
	own := filepath.Join(dir, "nodes", "n1")
	cmd, out := withSocket(t, t.Context(), w, "start", "--data-dir", filepath.Join(own, "data"), "--unseal", "file:"+filepath.Join(own, "wrapper.key"),
		"--bind", addr, "--admin-socket", filepath.Join(dir, "moved.sock"))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}()
	testcluster.Until(t, "n1 at its new address", func() bool {
		m := memberOf(t, op, "n1")
		return m.GetAddress() == addr && m.GetState() == "follower" && m.GetSuffrage() == "voter"
	})
	moved := c.Client("acme/bot", addr)
	if _, err := moved.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	signalNodes(t, c, "KILL", "n3")
	if _, err := moved.Get(t.Context(), "k"); err != nil { // its vote counts
		t.Fatal(err)
	}
	startNodes(t, c, "n3")
}

// TestJoinIsRefused tries to join without what it takes.
func TestJoinIsRefused(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t)
	op := c.Client("/hexr/operator/ann")
	token := func(id string) string {
		tok, err := op.CreateToken(t.Context(), id, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return tok.GetToken()
	}
	revoked, err := op.CreateToken(t.Context(), "n8", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := op.RevokeToken(t.Context(), revoked.GetId()); err != nil {
		t.Fatal(err)
	}
	const badToken = "refused: the join token is used, expired, or not valid for this node ID"
	for _, j := range []struct{ name, as, token, why string }{
		{"no token", "/hexr/node/n8", "", "refused: a join token is required"},
		{"a token that is none", "/hexr/node/n8", "hexr-join-what", "refused: "},
		{"another node's token", "/hexr/node/n8", token("n7"), badToken},
		{"a revoked token", "/hexr/node/n8", revoked.GetToken(), badToken},
		{"a member's ID at another address", "/hexr/node/n2", token("n2"), "refused: a member with this ID already exists"},
		{"an agent", "acme/bot", token("n8"), "not a node identity"},
	} {
		t.Run(j.name, func(t *testing.T) {
			w, err := c.Serve(t.Context(), j.as)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = w.Close() }()
			dir := t.TempDir()
			file := filepath.Join(dir, "token")
			if err := os.WriteFile(file, []byte(j.token), 0o600); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			cmd, out := withSocket(t, ctx, w, "start", "--join", strings.Join(c.Addresses(), ","), "--token-file", file, "--data-dir", filepath.Join(dir, "d"),
				"--unseal", "file:"+filepath.Join(dir, "k"), "--bind", "127.0.0.1:0", "--advertise", "127.0.0.1:9")
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			testcluster.Until(t, "it to be refused", func() bool { return strings.Contains(out.String(), j.why) })
			_ = cmd.Process.Signal(syscall.SIGTERM)
			_ = cmd.Wait()
			if _, err := os.Stat(filepath.Join(dir, "d", "keyring")); err == nil {
				t.Error("it has the keyring")
			}
		})
	}
	if n := memberOf(t, op, "n8"); n != nil {
		t.Errorf("%v is a member", n)
	}
}

func TestConfigurationFile(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	dir := t.TempDir()
	run := func(yaml string, env ...string) string {
		t.Helper()
		file := filepath.Join(dir, "hexrd.yaml")
		if err := os.WriteFile(file, []byte(yaml), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), binary(t), "start", "--config", file)
		cmd.Env = append(append(os.Environ(), "SPIFFE_ENDPOINT_SOCKET=unix:///nowhere"), env...)
		out, err := cmd.CombinedOutput()
		if err == nil {
			t.Fatal("it started")
		}
		return string(out)
	}
	for _, c := range []struct{ yaml, env, want string }{
		{"data_dri: /x\n", "", `unknown key "data_dri"`},
		{"data-dir: /x\n", "", `unknown key "data-dir"`},
		{"data_dir: [a]\n", "", `"data_dir": not a single value`},
		{"join: {a: b}\n", "", `"join": not a single value`},
		{"join: here\n", "", `"here" is not host:port`},
		{"join: [node1:7443, here]\n", "", `"here" is not host:port`},
		{"data_dir: null\n", "", "--data-dir"},
		{"a: 1\n---\nb: 2\n", "", "more than one document"},
		{"log_level: loud\n", "", "use debug, info, warn or error"},
	} {
		if out := run(c.yaml, c.env); !strings.Contains(out, c.want) {
			t.Errorf("%q with %q: %s", c.yaml, c.env, out)
		}
	}
}

// TestCommandLine runs verbs as a script would, and reads their JSON.
func TestCommandLine(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startSingleNode(t)
	dir := c.Dir
	s := newScript(t, dir)
	const bot, op = "acme/bot", "/hexr/operator/ann"
	s.input("sk-1").run(bot, 0, "put", "api/openai", "--label", "team=a")
	if got := s.run(bot, 0, "get", "api/openai").stdout; got != "sk-1" {
		t.Errorf("get prints %q", got)
	}
	s.run(bot, 2, "put", "api/openai", "sk-1")
	s.run(bot, 3, "get", "nothing")
	s.run(bot, 4, "get", "x", "--scope", "other")
	s.input("x").run(bot, 5, "put", "api/openai", "--expected-version", "9")
	s.run(bot, 2, "get", "a", "--output", "xml")
	s.input("theirs").run("/hexr/provisioner/acme/ci", 0, "put", "shared", "--tenant", "acme")
	s.run("/hexr/provisioner/acme/ci", 4, "get", "shared", "--scope", "spiffe://hexr.cloud/agent/acme/*")
	env := filepath.Join(dir, "x.env")
	if err := os.WriteFile(env, []byte("A_KEY=1\nB_KEY='two'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.run(bot, 0, "import", env, "--prefix", "env/")
	if err := os.WriteFile(env, []byte("B_KEY=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.says(bot, 0, "skipped B_KEY", "import", env, "--prefix", "env/")
	got := s.run(bot, 0, "run", "--env", "OPENAI=api/openai", "--env", "B=env/B_KEY", "--", "sh", "-c", "echo $OPENAI $B").stdout
	if got != "sk-1 two\n" {
		t.Errorf("run prints %q", got)
	}
	// The outer run sets OPENAI, the inner one must replace it.
	got = s.run(bot, 0, "run", "--env", "OPENAI=env/B_KEY", "--", binary(t), "run", "--env", "OPENAI=api/openai", "--", "env").stdout
	if entries := regexp.MustCompile("(?m)^OPENAI=.*$").FindAllString(got, -1); !slices.Equal(entries, []string{"OPENAI=sk-1"}) {
		t.Errorf("run replaces a variable: %q", entries)
	}
	var paths []string
	for line := range strings.Lines(s.run(bot, 0, "list", "-o", "json").stdout) {
		var s struct {
			Path    string
			Version uint64
		}
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, s.Path)
	}
	if strings.Join(paths, " ") != "api/openai env/A_KEY env/B_KEY shared" {
		t.Errorf("list: %v", paths)
	}
	s.run(bot, 0, "delete", "env/A_KEY")
	s.run(bot, 0, "undelete", "env/A_KEY")
	_, hint, _ := strings.Cut(s.run("/hexr/provisioner/acme/ci", 0, "delete", "shared", "--tenant", "acme").stdout, "`hexrd ")
	hint, _, _ = strings.Cut(hint, "`")
	s.run("/hexr/provisioner/acme/ci", 0, strings.Fields(strings.ReplaceAll(hint, "'", ""))...)
	s.run(bot, 0, "destroy", "env/A_KEY", "--all")
	s.run(bot, 2, "destroy", "env/B_KEY")
	s.run(op, 0, "audit", "verify")
	fields := []string{
		"index", "time", "node", "caller", "svid", "operation", "path", "scope", "outcome", "version", "request_id", "leaf_hash",
	}
	var row map[string]any
	first, _, _ := strings.Cut(s.run(op, 0, "audit", "query", "--path", "api/openai", "--outcome", "granted", "-o", "json").stdout, "\n")
	if err := json.Unmarshal([]byte(first), &row); err != nil {
		t.Fatal(err)
	}
	for _, f := range fields {
		if _, ok := row[f]; !ok {
			t.Errorf("an audit row has no %s", f)
		}
	}
	s.run(op, 0, "settings", "set", "versions_kept", "3")
	s.run(op, 0, "block", "agent/acme/bot")
	s.run(bot, 4, "get", "api/openai")
	s.run(op, 0, "unblock", "agent/acme/bot")
	s.run(bot, 0, "get", "api/openai")
}
