package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCertIssueWarnsOfAMissingUnsealer(t *testing.T) {
	t.Parallel()
	const node, kms = "/hexr/node/n3", "unseal: ['awskms:ARN']"
	for name, c := range map[string]struct{ n1, n2, issue, want string }{
		"all use a KMS":         {kms, kms, node, kms},
		"one uses a KMS":        {"", kms, node, kms},
		"a list on two lines":   {"unseal:\n- 'tpm:'\n- gcpkms:K", "", node, "unseal: ['tpm:', 'gcpkms:K']"},
		"a KMS and a key file":  {"unseal: file:/k,awskms:ARN", "", node, kms},
		"all use key files":     {"unseal: ''", "unseal: file:/k", node, ""},
		"a trial names its own": {kms, kms, node + " --host 127.0.0.1:7003", ""},
		"not a node":            {kms, kms, "/hexr/backup/n3", ""},
	} {
		dir := t.TempDir()
		runCert(t, dir, "init a.example --nodes n1,n2", 0)
		for file, setting := range map[string]string{"n1/hexrd.yaml": c.n1, "n2/hexrd.yaml": c.n2} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(certFiles(t, dir)[file]+setting), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var out, warning strings.Builder
		code := execute(t.Context(), append(strings.Fields("cert issue -o json "+c.issue), "--dir", dir), nil, &out, &warning)
		if code != 0 || !json.Valid([]byte(out.String())) {
			t.Fatalf("%s: exit code %d: %s%s", name, code, &out, &warning)
		}
		if _, line, _ := strings.Cut(strings.TrimSpace(warning.String()), "\n"); line != c.want {
			t.Errorf("%s: got %q, want the line %q", name, &warning, c.want)
		}
		if c.want != "" && strings.Contains(certFiles(t, dir)["n3/hexrd.yaml"], "unseal") {
			t.Errorf("%s: the file has the setting, so a script that appends it would break the file", name)
		}
	}
}
