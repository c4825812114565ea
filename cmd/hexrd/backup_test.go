package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestDashIsNoBackupFile: `hexrd backup create --to - | gzip` must not look like a backup, to the user or to the cluster.
func TestDashIsNoBackupFile(t *testing.T) {
	u := startUnsealed(t, 1)
	u.run("n1", 0, "recovery", "create")
	t.Chdir(t.TempDir())
	for _, out := range []string{
		u.operate(2, "backup", "create", "--to", "-"),
		u.operate(2, "backup", "run", "--to", "-"),
		u.operate(2, "audit", "archive", "--to", "-"),
		u.operate(2, "backup", "verify", "-", "--unseal", u.Config("n1").Unseal[0]),
		runInProcess(t, 2, "dev", "backup", "-", "--dir", t.TempDir()),
		runInProcess(t, 2, "dev", "restore", "-", "--dir", t.TempDir()),
	} {
		if !strings.Contains(out, "./-") {
			t.Errorf("the refusal gives no advice: %s", out)
		}
	}
	if status, err := u.Operator.Status(t.Context()); err != nil || status.GetLastBackup() != nil {
		t.Errorf("a backup is recorded: %v", err)
	}
	u.operate(0, "backup", "create", "--to", "./-") // this would fail if the file existed
}

// TestSizingRuleCountsBackups: the service stores a new backup before it deletes the oldest.
func TestSizingRuleCountsBackups(t *testing.T) {
	t.Parallel()
	rule := fmt.Sprintf("backups = (%s + 1) × store", newBackupRunCommand().Flag("keep").DefValue)
	if guide, err := os.ReadFile("../../docs/plan.md"); err != nil || !strings.Contains(string(guide), rule) {
		t.Errorf("the guide lacks %q: %v", rule, err)
	}
}
