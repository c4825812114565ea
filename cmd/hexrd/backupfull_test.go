package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestBackupsResumeOnAFullVolume starts the service on a real volume that has no free byte, with six backups of 64 KiB.
func TestBackupsResumeOnAFullVolume(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u := startUnsealed(t, 1)
	u.run("n1", 0, "recovery", "create")
	operator := []string{"--socket", u.Socket("/hexr/operator/ann", time.Hour), "--addr", u.Addr()}
	hexrd := func(args ...string) string { return runInProcess(t, 0, append(args, operator...)...) }
	dir := t.TempDir()
	testdisk.Mount(t, dir, 16)
	prefix := regexp.MustCompile(`hexrd-\w+-`).FindString(hexrd("backup", "create", "--to", t.TempDir()))
	backups := func() []string {
		names, _ := filepath.Glob(filepath.Join(dir, "*.backup"))
		return names
	}
	// prepare leaves only six old backups of one size, and a file that takes all other space.
	filler := filepath.Join(dir, "filler")
	prepare := func(size int) {
		t.Helper()
		for _, name := range append(backups(), filler) {
			_ = os.Remove(name)
		}
		for day := 1; day <= 6; day++ {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s202001%02dT000000Z.backup", prefix, day)), make([]byte, size), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filler, make([]byte, 16<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	// serve runs the service until it logs a text, and returns its log.
	serve := func(keep, until string) string {
		t.Helper()
		var log testcluster.Buffer
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() {
			execute(ctx, append([]string{"backup", "run", "--keep", keep, "--to", dir}, operator...), nil, &log, &log)
		})
		testcluster.Until(t, until, func() bool { return strings.Contains(log.String(), until) })
		return log.String()
	}
	check := func(story string, count int, oldest string, short bool) {
		t.Helper()
		if names := backups(); len(names) != count || !strings.Contains(names[0], oldest) {
			t.Errorf("%s: the volume has %q", story, names)
		}
		if status := hexrd("status"); strings.Contains(status, "has room for fewer backups than its --keep") != short {
			t.Errorf("%s: %s", story, status)
		}
	}
	const resumed = "waiting for the next backup"

	prepare(64 << 10)
	if log := serve("48", resumed); strings.Contains(log, "backup failed") {
		t.Error(log)
	}
	check("one backup makes room", 6, "20200102", true)
	serve("48", resumed)
	check("a restart keeps the warning", 6, "20200102", true)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	serve("48", resumed)
	check("the volume was freed", 6, "20200102", false)

	prepare(64 << 10)
	serve("3", resumed)
	check("--keep was lowered", 3, "20200105", false)

	prepare(10)
	serve("48", "backup failed")
	check("other files filled the volume", 6, "20200101", true)
}
