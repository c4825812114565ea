package main

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestBackupOpens: shares of the recovery key open a backup, and nothing else does. What was damaged is refused.
func TestBackupOpens(t *testing.T) {
	t.Parallel()
	u, dir := startUnsealed(t, 1), t.TempDir()
	write := func(name string, data []byte) string {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	replaced := write("replaced", []byte(strings.Join(testcluster.Shares(u.run("n1", 0, "recovery", "create")), "\n")))
	shares := write("shares", []byte(strings.Join(testcluster.Shares(u.run("n1", 0, "recovery", "create", "--replace")), "\n")))
	good := filepath.Join(dir, "good")
	u.operate(0, "backup", "create", "--to", "file:"+good)
	if out := u.operate(0, "backup", "verify", good, "--shares", shares); !strings.Contains(out, "holds     1 secrets") {
		t.Errorf("verify says %s", out)
	}
	data, err := os.ReadFile(good)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(data, []byte("acme")) {
		t.Error("the backup names a tenant in clear")
	}
	for why, args := range map[string][]string{
		"belong to a different recovery key": {good, "--shares", replaced},
		"current when the backup was taken":  {good, "--shares", replaced},
		"--shares of recovery:":              {good, "--unseal", u.Config("n1").Unseal[0]},
		"there is no backup absent":          {filepath.Join(dir, "absent"), "--shares", shares},
		"this directory has no backup":       {dir, "--shares", shares},
		"trailing data after the checksum":   {write("longer", append(bytes.Clone(data), 0)), "--shares", shares},
		"unexpected end of data":             {write("cut", data[:len(data)-1]), "--shares", shares},
	} {
		if out := u.operate(1, append([]string{"backup", "verify"}, args...)...); !strings.Contains(out, why) {
			t.Errorf("%v: %s, want %q", args, out, why)
		}
	}
	// Anyone who can write to the bucket can change the store's files, and compute a hash of the result.
	altered := bytes.Replace(data[:len(data)-sha256.Size], []byte("OPTIONS-"), []byte("IGNORED-"), 1)
	sum := sha256.Sum256(altered)
	if out := u.operate(1, "backup", "verify", write("altered", append(altered, sum[:]...)), "--shares", shares); !strings.Contains(out, "checksum mismatch") {
		t.Errorf("an altered backup with a fitting SHA-256: %s", out)
	}
	for at := 0; at < len(data); at += 1 + len(data)/20 {
		flipped := bytes.Clone(data)
		flipped[at] ^= 1
		u.operate(1, "backup", "verify", write("flipped", flipped), "--shares", shares)
	}
}

// operate runs hexrd as an operator, in this process.
func (u unsealed) operate(want int, args ...string) string {
	u.t.Helper()
	return runInProcess(u.t, want, append(args, "--socket", u.Socket("/hexr/operator/ann", time.Hour), "--addr", u.Addr())...)
}
