package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// backupVolume is a real volume for the backup service of a real node.
type backupVolume struct {
	t        *testing.T
	dir      string
	operator []string // flags
	prefix   string   // of the cluster's backups
}

func newBackupVolume(t *testing.T, dir string) *backupVolume {
	t.Helper()
	u := startUnsealed(t, 1)
	u.run("n1", 0, "recovery", "create")
	v := &backupVolume{t: t, dir: dir, operator: []string{"--socket", u.Socket("/hexr/operator/ann", time.Hour), "--addr", u.Addr()}}
	v.prefix = regexp.MustCompile(`hexrd-\w+-`).FindString(v.hexrd("backup", "create", "--to", t.TempDir()))
	return v
}

func (v *backupVolume) hexrd(args ...string) string {
	return runInProcess(v.t, 0, append(args, v.operator...)...)
}

func (v *backupVolume) backups() []string {
	names, _ := filepath.Glob(filepath.Join(v.dir, "*.backup"))
	return names
}

func (v *backupVolume) filler() string { return filepath.Join(v.dir, "filler") }

// reset leaves only six old backups of one size.
func (v *backupVolume) reset(size int) {
	v.t.Helper()
	for _, name := range append(v.backups(), v.filler()) {
		_ = os.Remove(name)
	}
	for day := 1; day <= 6; day++ {
		name := fmt.Sprintf("%s202001%02dT000000Z.backup", v.prefix, day)
		if err := os.WriteFile(filepath.Join(v.dir, name), make([]byte, size), 0o600); err != nil {
			v.t.Fatal(err)
		}
	}
}

// fill gives all free space to one file. btrfs refuses large writes long before it is full.
func (v *backupVolume) fill() {
	v.t.Helper()
	f, err := os.Create(v.filler())
	if err != nil {
		v.t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	for _, size := range []int{1 << 20, 4096} {
		for err = nil; err == nil; {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			v.t.Fatal(err)
		}
		_ = f.Sync()
	}
}

// serve runs the service until it has logged a text count times, and returns its log.
func (v *backupVolume) serve(count int, text string, flags ...string) string {
	v.t.Helper()
	var log testcluster.Buffer
	ctx, cancel := context.WithCancel(v.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		execute(ctx, slices.Concat([]string{"backup", "run", "--to", v.dir}, flags, v.operator), nil, &log, &log)
	})
	testcluster.Until(v.t, text, func() bool { return strings.Count(log.String(), text) >= count })
	return log.String()
}

func (v *backupVolume) check(story string, count int, oldest string, short bool) {
	v.t.Helper()
	if names := v.backups(); len(names) != count || !strings.Contains(names[0], oldest) {
		v.t.Errorf("%s: the volume has %q", story, names)
	}
	if status := v.hexrd("status"); strings.Contains(status, "has room for fewer backups than its --keep") != short {
		v.t.Errorf("%s: %s", story, status)
	}
}

const backupsResumed = "waiting for the next backup"

// TestBackupsResumeOnAFullVolume starts the service on a real volume that has no free byte, with six backups of 64 KiB.
func TestBackupsResumeOnAFullVolume(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	dir := t.TempDir()
	testdisk.Mount(t, dir, 16)
	v := newBackupVolume(t, dir)

	v.reset(64 << 10)
	v.fill()
	if log := v.serve(1, backupsResumed); strings.Contains(log, "backup failed") {
		t.Error(log)
	}
	v.check("one backup makes room", 6, "20200102", true)
	v.serve(1, backupsResumed)
	v.check("a restart keeps the warning", 6, "20200102", true)
	if err := os.Remove(v.filler()); err != nil {
		t.Fatal(err)
	}
	v.serve(1, backupsResumed)
	v.check("the volume was freed", 6, "20200102", false)

	v.reset(64 << 10)
	v.fill()
	v.serve(1, backupsResumed, "--keep", "3")
	v.check("--keep was lowered", 3, "20200105", false)

	v.reset(10)
	v.fill()
	v.serve(1, "backup failed")
	v.check("other files filled the volume", 6, "20200101", true)
}

func TestASnapshotCostsOnlyOneBackup(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	disk := t.TempDir()
	testdisk.MountBtrfs(t, disk)
	live, snapshot := filepath.Join(disk, "live"), filepath.Join(disk, "snapshot")
	testdisk.Run(t, "btrfs", "subvolume", "create", live)
	v := newBackupVolume(t, live)
	v.reset(2 << 20)
	testdisk.Run(t, "btrfs", "subvolume", "snapshot", "-r", live, snapshot)
	v.fill()

	if log := v.serve(6, "backup failed", "--every", "1s"); !strings.Contains(log, "freed no space") {
		t.Error(log)
	}
	v.check("a snapshot holds the backups", 5, "20200102", true)

	testdisk.Run(t, "btrfs", "subvolume", "delete", "--commit-after", snapshot)
	testdisk.Run(t, "btrfs", "subvolume", "sync", disk)
	v.reset(2 << 20)
	testdisk.Run(t, "sync", "-f", disk)
	v.fill()
	v.serve(1, backupsResumed)
	v.check("btrfs without a snapshot", 6, "20200102", true)
}
