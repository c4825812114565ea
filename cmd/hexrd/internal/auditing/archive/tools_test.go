package archive

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/witness"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// tool is a program that others wrote for transparency logs; `make test-tlog` builds them.
func tool(t *testing.T, name string) string {
	t.Helper()
	dir := os.Getenv("HEXRD_TLOG_TOOLS")
	if dir == "" {
		t.Skip("HEXRD_TLOG_TOOLS names no directory with the tools: run `make test-tlog`")
	}
	return filepath.Join(dir, name)
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", program, args, err, out)
	}
	return string(out)
}

// TestFsck: Tessera's fsck finds nothing wrong in an archive.
func TestFsck(t *testing.T) {
	fsck := tool(t, "fsck")
	s, dir := start(t), t.TempDir()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(s.key), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		s.grow(300)
		s.write(dir)
		if out := run(t, fsck, "--storage_url=file://"+dir+"/", "--public_key="+key, "--ui=false"); !strings.Contains(out, "Successfully") {
			t.Error(out)
		}
	}
}

// TestWitness: a litewitness signs the audit again and again, also after it was killed and started again. An archive of the
// same audit, and the proofs from it, have its signature.
func TestWitness(t *testing.T) {
	s, dir, own := start(t), t.TempDir(), t.TempDir()
	origin, _, _ := strings.Cut(s.key, "+")
	db, witnessctl := filepath.Join(own, "db"), tool(t, "witnessctl")
	run(t, witnessctl, "add-log", "-db", db, "-origin", origin)
	run(t, witnessctl, "add-key", "-db", db, "-origin", origin, "-key", s.key)
	address := testcluster.FreeAddress(t)
	socket, fingerprint := serveKey(t)
	policy, kill := litewitness(t, db, address, socket, fingerprint)
	if _, err := s.cluster.Operator.SetSetting(t.Context(), "audit_witnesses", policy); err != nil {
		t.Fatal(err)
	}
	witnesses, err := audit.ParseWitnesses(policy)
	if err != nil {
		t.Fatal(err)
	}
	carrier := s.cluster.Client("/hexr/witness/w")
	for range 2 {
		for range 2 {
			s.grow(300)
			if _, err := witness.Sign(t.Context(), carrier, slog.Default()); err != nil {
				t.Fatal(err)
			}
		}
		s.write(dir)
		a, err := Open(t.Context(), s.folder(dir), s.key, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := witnesses.Check(a.Witnessed.Note); err != nil {
			t.Errorf("the archive: %v", err)
		}
		p, err := a.Prove(t.Context(), a.Witnessed.Size-1)
		if err != nil {
			t.Fatal(err)
		}
		if text, err := p.Marshal(); err != nil {
			t.Error(err)
		} else if _, _, err := audit.VerifyProof(text, s.key, witnesses); err != nil {
			t.Errorf("the proof: %v", err)
		}
		kill()
		if _, err := witness.Sign(t.Context(), carrier, slog.Default()); !errors.Is(err, witness.ErrTooFew) {
			t.Errorf("without the witness: %v", err)
		}
		_, kill = litewitness(t, db, address, socket, fingerprint)
	}
}

// litewitness starts one, and returns the policy that names it.
func litewitness(t *testing.T, db, address, socket, key string) (policy string, kill func()) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), tool(t, "litewitness"), "-db", db, "-name", "witness.example/w1", "-key", key, "-ssh-agent", socket, "-listen", address)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	t.Cleanup(kill)
	testcluster.Until(t, "the witness to answer", func() bool {
		resp, err := http.Get("http://" + address)
		return err == nil && resp.Body.Close() == nil
	})
	said, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	vkey := regexp.MustCompile(`vkey=(\S+)`).FindSubmatch(said)
	return fmt.Sprintf("witness w1 %s http://%s/\nquorum w1\n", vkey[1], address), kill
}

// serveKey is an SSH agent with a new key.
func serveKey(t *testing.T) (socket, fingerprint string) {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	keys := agent.NewKeyring()
	if err := keys.Add(agent.AddedKey{PrivateKey: key}); err != nil {
		t.Fatal(err)
	}
	public, err := ssh.NewPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "ssh") // a socket's path is short
	if err != nil {
		t.Fatal(err)
	}
	socket = filepath.Join(dir, "agent")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = l.Close(), os.RemoveAll(dir) })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = agent.ServeAgent(keys, conn), conn.Close() }()
		}
	}()
	return socket, ssh.FingerprintSHA256(public)
}
