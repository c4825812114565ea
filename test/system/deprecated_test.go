package system

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/seal"
)

func TestOldClientCommands(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.StartProcesses(t, dev.Config{Nodes: 1, Program: binary(t)})
	s := newScript(t, c.Dir)
	old := func(args ...string) string {
		t.Helper()
		r := s.run("acme/bot", 0, args...)
		if strings.Count(r.stderr, "is deprecated") != 1 || strings.Contains(r.stdout, "deprecated") {
			t.Errorf("hexrd %q must warn once, on standard error: %s", args, r.output())
		}
		return r.stdout
	}
	value, env := filepath.Join(t.TempDir(), "value"), filepath.Join(t.TempDir(), ".env")
	if err := errors.Join(os.WriteFile(value, []byte("sk-1234"), 0o600), os.WriteFile(env, []byte("NEW=sk-5678\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	s.run("acme/bot", 0, "put", "KEY", "--file", value)
	if out := old("put", "KEY", "--file", value, "--expected-version", "-1"); !strings.Contains(out, "version 2") {
		t.Errorf("--expected-version -1: %s", out)
	}
	s.run("acme/bot", exitConflict, "put", "KEY", "--file", value, "--expected-version", "0")

	if out := old("exec", "--env", "HOME=KEY", "--", "env"); strings.Count("\n"+out, "\nHOME=") != 1 || !strings.Contains(out, "HOME=sk-1234\n") || strings.Contains(out, "\nKEY=") {
		t.Error("exec must set the variables of --env, and no others")
	}
	s.run("acme/bot", 42, "exec", "--", "sh", "-c", "exit 42")
	s.run("acme/bot", exitNotFound, "exec", "--env", "A=missing", "--", "true")
	s.run("acme/bot", exitUsage, "exec", "--env", "A", "--", "true")

	if r := s.run("acme/bot", 0, "import", env, "--prefix", "p/", "--dry-run"); r.stdout != "p/NEW: would be stored\n" || r.stderr != "" {
		t.Errorf("--dry-run: %s", r.output())
	}
	s.run("acme/bot", exitNotFound, "get", "p/NEW")

	old("bench", "get", "--dir", c.Dir, "--identities", "1", "--secrets", "1", "--workers", "1", "--duration", "100ms", "--warm-up", "0s")

	keyOf := func() string { // the header of a JWT names its key
		header, _, _ := strings.Cut(s.run("acme/bot", 0, "jwt").stdout, ".")
		return header
	}
	before := keyOf()
	if old("dev", "rotate-jwt", "--dir", c.Dir); keyOf() == before {
		t.Error("rotate-jwt kept the key")
	}
}

// TestOldMonitoring covers what 8f0e94c served on the admin socket, and a bench that reads it.
func TestOldMonitoring(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n1 := newMachine(t, ca, "n1")
	n1.launch(nil, "start")
	n1.call(identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), "", "init")
	admin := filepath.Join(n1.dir, "data", "admin.sock")
	testcluster.Until(t, "health on the admin socket", func() bool {
		_, err := unixsocket.Get(t.Context(), admin, "/health")
		return err == nil
	})
	metrics, err := bench.Node{Admin: admin}.Metrics(t.Context())
	if left := time.Until(time.Unix(int64(metrics["hexrd_svid_expiry_seconds"]), 0)); err != nil || left <= 0 || left > time.Hour {
		t.Errorf("the SVID expires in %v: %v", left, err)
	}
	svids := t.TempDir()
	for _, name := range []string{"a", "b"} {
		id := ca.Files(svids, "/agent/acme/"+name+"/main", time.Hour)
		if err := errors.Join(os.Rename(id.CertFile, filepath.Join(svids, name+".pem")), os.Rename(id.KeyFile, filepath.Join(svids, name+"-key.pem"))); err != nil {
			t.Fatal(err)
		}
	}
	out := n1.call([]string{"--svids", svids, "--bundle", filepath.Join(svids, "bundle.pem")}, "", "bench", "get", "--admin", n1.addr+"="+admin,
		"--target", "leader", "--secrets", "2", "--workers", "2", "--duration", "100ms", "--warm-up", "0s", "-o", "json")
	if !strings.Contains(out, `"identities":2`) {
		t.Errorf("bench: %s", out)
	}
}

// TestBootstrapOnce: --bootstrap initializes a cluster in the node's name, and no second one after the disk was emptied.
func TestBootstrapOnce(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	operator, auditor := identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), identityFlags(ca, t.TempDir(), "/hexr/auditor/ben")
	n1, n2, n3 := newMachine(t, ca, "n1"), newMachine(t, ca, "n2"), newMachine(t, ca, "n3")
	n1.launch(nil, "start", "--bootstrap")
	first := n1.call(auditor, "", "audit", "query", "--limit", "1", "-o", "json")
	if !strings.Contains(first, `/hexr/node/n1"`) || !strings.Contains(first, "cluster.bootstrap") {
		t.Errorf("the first row: %s", first)
	}
	if n := strings.Count(n1.stderr.String(), "is deprecated"); n != 1 {
		t.Errorf("%d warnings", n)
	}

	n1.signal(syscall.SIGKILL)
	n1.launch(nil, "start", "--bootstrap")
	if again := n1.call(auditor, "", "audit", "query", "--limit", "1", "-o", "json"); again != first {
		t.Errorf("the first row after a restart: %s", again)
	}
	n2.launch(strings.NewReader(n1.call(operator, "", "token", "create", "n2")), "join", n1.addr, "--token-file", "-")
	n2.logs("node runs")

	waits := func(m *machine, args ...string) {
		t.Helper()
		m.launch(nil, append([]string{"start", "--bootstrap"}, args...)...)
		m.logs("--bootstrap is ignored")
		m.logs("hexrd init --addr " + m.addr)
	}
	waits(n3, "--unseal", "file:"+filepath.Join(n1.dir, "wrapper.key")) // it shares a member's key file
	for _, m := range []*machine{n1, n2} {
		m.signal(syscall.SIGKILL)
		if err := os.RemoveAll(filepath.Join(m.dir, "data")); err != nil {
			t.Fatal(err)
		}
		waits(m)
	}
	n1.call(operator, "", "init") // an operator still can, as after a crash between the marker and the log
}

// TestMarkerCannotBeWritten uses a key file whose name leaves no room for the marker's suffix, which also stops root.
func TestMarkerCannotBeWritten(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n1 := newMachine(t, ca, "n1")
	short, long := filepath.Join(n1.dir, "k"), filepath.Join(n1.dir, strings.Repeat("k", 250))
	_, err := seal.KeyFile(short).Wrap(t.Context(), nil) // creates the file
	if err := errors.Join(err, os.Rename(short, long)); err != nil {
		t.Fatal(err)
	}
	key := "file:" + long
	n1.launch(nil, "start", "--bootstrap", "--unseal", key)
	if code := n1.exitCode(); code == 0 || !strings.Contains(n1.stderr.String(), "cannot write its marker") {
		t.Errorf("exit code %d", code)
	}
	if _, err := os.Stat(filepath.Join(n1.dir, "data", "raft")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("there is a log: %v", err)
	}
	n1.launch(nil, "start", "--unseal", key)
	n1.call(identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), "", "init")
	n1.logs("node runs")
	n1.signal(syscall.SIGTERM)
	n1.launch(nil, "start", "--bootstrap", "--unseal", key) // on a member it is a plain start
	n1.logs("node runs")
}
