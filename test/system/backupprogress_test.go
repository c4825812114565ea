package system

import (
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// showsProgress runs hexrd on a terminal. It must draw a line that matches pattern, and erase it before it prints its result.
func (d drill) showsProgress(id, pattern string, args ...string) {
	d.t.Helper()
	master, slave := terminalPair(d.t)
	cmd := d.hexrd(id, args...)
	cmd.Stdout, cmd.Stderr = slave, slave
	if err := errors.Join(cmd.Start(), slave.Close()); err != nil {
		d.t.Fatal(err)
	}
	screen, _ := io.ReadAll(master) // Linux reports the end as an error
	want := regexp.MustCompile(pattern + `[^\n]*\r\x1b\[K[^\x1b]+\n$`)
	if err := cmd.Wait(); err != nil || !want.Match(screen) {
		d.t.Errorf("%v shows %q: %v", args, screen, err)
	}
}

func TestBackupsAndVerificationsShowProgress(t *testing.T) {
	t.Parallel()
	const (
		operator, auditor = "/hexr/operator/ann", "/hexr/auditor/ben"
		verifying         = `verifying: \d+ of [1-9]\d* audit rows`
		bothPhases        = `reading the backup: [\d.]+ of [\d.]+ MiB.*` + verifying
	)
	d := newDrill(t, testcluster.StartProcesses(t, dev.Config{Program: binary(t), Nodes: 1}))
	shares := d.file("shares", testcluster.Shares(d.run(operator, 0, "recovery", "create", "--admin-socket", d.Nodes(t.Context())[0].Admin).output()))
	file, archive := filepath.Join(d.dir, "backup"), t.TempDir()
	d.run(auditor, 0, "audit", "archive", "--to", archive)
	key := strings.TrimSpace(d.run(auditor, 0, "audit", "key").stdout)

	d.showsProgress(auditor, verifying, "audit", "verify")
	d.showsProgress(auditor, verifying, "audit", "verify", "--archive", archive, "--log-key", key)
	d.showsProgress(operator, `backing up: [\d.]+ MiB`, "backup", "create", "--to", file)
	d.showsProgress(operator, bothPhases, "backup", "verify", file, "--shares", shares)
	d.showsProgress("/hexr/node/r1", bothPhases, "restore", file, "--shares", shares,
		"--data-dir", filepath.Join(d.dir, "r1"), "--unseal", "file:"+filepath.Join(d.dir, "r1.key"), "--bind", testcluster.FreeAddress(t))

	for _, args := range [][]string{{"audit", "verify"}, {"backup", "create", "--to", d.dir}, {"backup", "verify", file, "--shares", shares}} {
		if out := d.run(operator, 0, args...).output(); strings.Contains(out, "\r") {
			t.Errorf("%v shows progress in a pipe: %q", args, out)
		}
	}
}
