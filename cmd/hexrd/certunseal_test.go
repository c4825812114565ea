package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

// unsealersOf returns a node's setting, with its directory left out of paths.
func unsealersOf(t *testing.T, dir, node string) string {
	t.Helper()
	certs, err := certdir.List(dir, node)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(strings.Join(certs[0].Unsealers(), ","), certs[0].Dir+"/", "")
}

func TestCertInitWritesTheUnsealers(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"n1,n2 --unseal tpm:," + manualKMSKey:    "tpm:," + manualKMSKey,
		"n1,n2 --unseal file:/k":                 "file:/k",
		"n1=127.0.0.1:7001,n2=localhost":         "file:wrapper.key",
		"n1=127.0.0.1,n2=[::1] --unseal tpm:/t0": "tpm:/t0",
	} {
		dir, next := t.TempDir(), t.TempDir()
		runCert(t, dir, "init a.example --nodes "+args, 0)
		if got := unsealersOf(t, dir, "n2"); got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
		runCert(t, next, "init --from "+dir, 0)
		line := func(dir string) string {
			_, setting, _ := strings.Cut(certFiles(t, dir)["n2/hexrd.yaml"], "unseal:")
			return setting
		}
		if line(next) != line(dir) {
			t.Errorf("%s: the next CA has %s", args, line(next))
		}
	}
}

func TestCertIssuePassesOnTheUnsealers(t *testing.T) {
	t.Parallel()
	const kms, trial = "unseal: ['awskms:ARN']", " --host 127.0.0.1:7003"
	for name, c := range map[string]struct{ n1, n2, flags, want string }{
		"all use a KMS":           {kms, kms, "", "awskms:ARN"},
		"one uses a KMS":          {"", kms, "", "awskms:ARN"},
		"they disagree":           {kms, "unseal: awskms:NEW", "", ""},
		"a list on two lines":     {"unseal:\n- 'tpm:'\n- gcpkms:K", "", "", "tpm:,gcpkms:K"},
		"a KMS and a key file":    {"unseal: file:/k,awskms:ARN", "", "", "awskms:ARN"},
		"all use key files":       {"", "unseal: file:/k", "", ""},
		"a trial with a KMS":      {kms, kms, trial, "awskms:ARN"},
		"a trial has its own key": {"unseal: file:/k", "unseal: file:/k", trial, "file:wrapper.key"},
	} {
		dir := t.TempDir()
		runCert(t, dir, "init a.example --nodes n1,n2 --unseal tpm:", 0)
		for file, setting := range map[string]string{"n1/hexrd.yaml": c.n1, "n2/hexrd.yaml": c.n2} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(setting), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		out := runCert(t, dir, "issue /hexr/node/n3"+c.flags, 0)
		if got := unsealersOf(t, dir, "n3"); got != c.want || strings.Contains(out, "choose an unsealer") != (got == "") {
			t.Errorf("%s: got %q, want %q: %s", name, got, c.want, out)
		}
		if out := runCert(t, dir, "issue /hexr/backup/b", 0); strings.Contains(out, "unseal") {
			t.Errorf("%s: a service has no unsealer: %s", name, out)
		}
	}
}
