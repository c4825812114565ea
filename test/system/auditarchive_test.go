package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
)

// TestArchiveAndRetention is the life of an audit row: an auditor archives it, all nodes remove it a week later, and
// a stranger with the archive and the log's public key still checks it.
func TestArchiveAndRetention(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const ben, ann = "/hexr/auditor/ben", "/hexr/operator/ann"
	dir := t.TempDir()
	clock, archive := filepath.Join(dir, "clock"), filepath.Join(dir, "archive")
	if err := os.Mkdir(archive, 0o700); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "hexrd")
	script := fmt.Sprintf("#!/bin/sh\nHEXRD_FAULT_CLOCK='%s' exec '%s' \"$@\"\n", clock, binary(t))
	if err := testdisk.WriteExecutable(program, []byte(script)); err != nil {
		t.Fatal(err)
	}
	d := newDrill(t, testcluster.StartProcesses(t, dev.Config{Program: program, SVIDTTL: 30 * 24 * time.Hour}))
	agent := d.Client("acme/bot")
	grow := func(rows uint64) {
		t.Helper()
		for size := uint64(0); size < rows; {
			if _, err := agent.BatchGet(t.Context(), make100("missing"), ""); err != nil {
				t.Fatal(err)
			}
			size += 100
		}
	}
	d.run(ann, 0, "settings", "set", "rate_per_second", "1000000")
	d.run(ann, 0, "settings", "set", "rate_burst", "1000000")
	old := d.file("old", []string{d.run(ben, 0, "audit", "checkpoint").output()})
	grow(audit.RemovalUnit + 100)
	shares := testcluster.Shares(d.run(ann, 0, "recovery", "create", "--admin-socket", d.Nodes(t.Context())[0].Admin).output())
	d.shares = d.file("shares", shares[1:4])
	key := strings.TrimSpace(d.run(ben, 0, "audit", "key").output())
	from := []string{"--archive", archive, "--log-key", key}
	proof := d.file("proof", []string{d.run(ben, 0, "audit", "prove", "7").output()})
	d.run(ann, 0, "settings", "set", "audit_keep", "7d")
	d.run(ben, 0, "audit", "archive", "--to", archive)
	d.says(ann, exitDenied, "WRONG_CLASS", "audit", "archive", "--to", archive) // an operator can't say what is archived

	if err := os.WriteFile(clock, []byte("192h"), 0o600); err != nil { // all nodes' clocks, eight days on
		t.Fatal(err)
	}
	auditor := d.Client(ben)
	testcluster.Until(t, "the old rows to be removed", func() bool {
		page, err := auditor.AuditPage(t.Context(), &hexrv1.QueryRequest{PageSize: 1})
		return err == nil && page.GetRemoved() == audit.RemovalUnit
	})
	signalNodes(t, d.Processes, "KILL", "n3")
	startNodes(t, d.Processes, "n3")
	testcluster.Until(t, "three nodes with the same rows", func() bool {
		return d.try(ben, binary(t), "audit", "verify").code == 0
	})
	d.says(ben, 0, "add --archive PLACE", "audit", "query", "--limit", "1")
	d.says(ben, 0, "the nodes removed the rows before 65536", "audit", "verify")
	d.says(ben, exitFailed, "--archive PLACE", "audit", "verify", "--checkpoint", old)
	d.says(ben, exitNotFound, "--archive PLACE", "audit", "tail", "--from", "5")
	d.says(ben, exitNotFound, "--archive PLACE", "audit", "prove", "7")
	d.says(ben, exitFailed, "--from an archive that has them", "audit", "archive", "--to", t.TempDir())
	d.run(ben, 0, "audit", "archive", "--to", archive)
	backup := filepath.Join(dir, "cluster.backup")
	d.run(ann, 0, "backup", "create", "--to", backup)
	d.says(ann, exitFailed, "cluster.backup exists", "backup", "create", "--to", backup)
	d.run(ann, 0, "backup", "verify", backup, "--shares", d.shares)

	d.end() // from here on there is no cluster
	offline := func(want string, args ...string) {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), binary(t), append([]string{"audit"}, args...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v: %s", args, err, out)
		}
	}
	offline("cluster.bootstrap", append(from, "query", "--limit", "1")...)
	offline("the archive ends with row", append(from, "query", "--since", "2200-01-01")...)
	offline("verified all", append(from, "verify", "--checkpoint", old)...)
	offline("this access is one of the", "verify-proof", proof, "--log-key", key)
}

func make100(name string) []string {
	paths := make([]string, 100)
	for i := range paths {
		paths[i] = fmt.Sprint(name, i)
	}
	return paths
}

// end stops all nodes.
func (d drill) end() {
	d.t.Helper()
	for _, n := range d.Nodes(d.t.Context()) {
		signalNodes(d.t, d.Processes, "KILL", n.ID)
	}
}
