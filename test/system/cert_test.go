package system

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestClusterFromCertificates follows docs/machines.md without systemd: three nodes from `hexrd cert init`, a fourth by `hexrd join`, and a renewal.
func TestClusterFromCertificates(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	dir := t.TempDir()
	hexrd := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), binary(t), args...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(args, err)
		}
		return string(out)
	}
	as := func(name string) []string {
		return []string{"--cert", filepath.Join(dir, name, "cert.pem"), "--key", filepath.Join(dir, name, "key.pem"), "--bundle", filepath.Join(dir, name, "ca.pem")}
	}
	node := func(id string) *machine {
		return &machine{t: t, addr: testcluster.FreeAddress(t), dir: t.TempDir(), flags: []string{"--config", filepath.Join(dir, id, "hexrd.yaml")}}
	}
	n1, n2, n3, n4 := node("n1"), node("n2"), node("n3"), node("n4")
	shows := func(text string, want bool) {
		t.Helper()
		testcluster.Until(t, text, func() bool { return strings.Contains(n1.call(as("ann"), "", "status"), text) == want })
	}

	hexrd("cert", "init", "test.example", "--nodes", "n1="+n1.addr+",n2="+n2.addr+",n3="+n3.addr, "--operator", "ann")
	for _, file := range []string{"ca.key", "n1/key.pem", "ann/key.pem"} {
		saveAsSEC1(t, filepath.Join(dir, file))
	}
	for _, n := range []*machine{n1, n2, n3} {
		n.launch(nil, "start")
	}
	hexrd("init", "--from", ".")
	shows("can lose 1 more of 3", true)
	if out := hexrd("init", "--from", "."); !strings.Contains(out, "nothing was changed") {
		t.Errorf("a second init printed %q", out)
	}
	if tokens := n1.call(as("ann"), "", "token", "list", "-o", "json"); strings.Count(tokens, "\n") != 2 || strings.Count(tokens, `"used":true`) != 2 {
		t.Errorf("want two used tokens: %s", tokens)
	}
	hexrd("cert", "issue", "/hexr/auditor/ben")
	if rows := n1.call(as("ben"), "", "audit", "query", "-o", "json"); strings.Contains(rows, "denied") || strings.Count(rows, "token.create") != 2 {
		t.Errorf("want a row for each token, and no refused join: %s", rows)
	}

	hexrd("cert", "issue", "/hexr/node/n4", "--host", n4.addr)
	n4.launch(strings.NewReader(""), "join", n1.addr, "--token-file", "-")
	if n4.exitCode() != exitFailed {
		t.Error("a certificate without a token was not refused")
	}
	n4.launch(strings.NewReader(n1.call(as("ann"), "", "token", "create", "n4")), "join", n1.addr, "--token-file", "-")
	shows("more of 4", true)

	hexrd("cert", "issue", "acme/bot")
	n2.call(as("acme-bot"), "sk-1234", "put", "api-key")
	hexrd("cert", "renew", "n1", "--ttl", "95s")
	shows("the certificate of n1 expires", true)
	hexrd("cert", "renew", "--ttl", "365d")
	shows("expires", false)
	if got := n4.call(as("acme-bot"), "", "get", "api-key"); strings.TrimSpace(got) != "sk-1234" {
		t.Errorf("get with a renewed certificate: %q", got)
	}
}

// saveAsSEC1 rewrites a key file as `openssl ec` does.
func saveAsSEC1(t *testing.T, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(key.(*ecdsa.PrivateKey))
	if err := errors.Join(err, testcluster.Replace(file, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))); err != nil {
		t.Fatal(err)
	}
}
