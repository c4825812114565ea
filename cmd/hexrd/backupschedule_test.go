package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestBackupSchedule checks that backups resume after their folder was missing, that only --keep of them stay, and that
// those of another cluster are not touched.
func TestBackupSchedule(t *testing.T) {
	t.Parallel()
	u := startUnsealed(t, 1)
	u.run("n1", 0, "recovery", "create")
	dir := filepath.Join(t.TempDir(), "backups")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	const foreign = "hexrd-00000000000000000000000000000000-20260101T000000Z.backup"
	if err := os.WriteFile(filepath.Join(dir, foreign), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var log testcluster.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	operator := u.Socket("/hexr/operator/ann", time.Hour)
	ended := make(chan int, 1)
	go func() {
		ended <- execute(ctx, []string{
			"backup", "run", "--every", "0d1s", "--keep", "2", "--to", dir + "/", "--socket", operator, "--addr", u.Addr(),
		}, strings.NewReader(""), &log, &log)
	}()
	stored := func() int { return strings.Count(log.String(), "a backup is stored") }
	testcluster.Until(t, "four backups", func() bool { return stored() >= 4 })
	moved := 0
	testcluster.Until(t, "it to say what is wrong", func() bool {
		if os.Rename(dir, fmt.Sprintf("%s.%d", dir, moved)) == nil { // again if a backup under way made the directory anew
			moved++
		}
		return strings.Contains(log.String(), "there is no directory")
	})
	warns := func() bool {
		var out testcluster.Buffer
		if code := execute(ctx, []string{"status", "--socket", operator, "--addr", u.Addr()}, nil, &out, &out); code != 0 {
			t.Errorf("status exits with %d: %s", code, &out)
		}
		return strings.Contains(out.String(), "/hexr/operator/ann are failing")
	}
	testcluster.Until(t, "a warning", warns)
	if err := os.Rename(dir+".0", dir); err != nil {
		t.Fatal(err)
	}
	before := stored()
	testcluster.Until(t, "it to go on", func() bool { return stored() > before })
	testcluster.Until(t, "the warning to clear", func() bool { return !warns() })
	cancel()
	if code := <-ended; code != 0 {
		t.Errorf("exit code %d: %s", code, &log)
	}
	names, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(names) < 3 || len(names) > 4 || filepath.Base(names[0]) != foreign { // the last backup may have been interrupted before it deleted the oldest
		t.Errorf("%q stay: %v", names, err)
	}
}

// TestBackupFromTheFuture: a backup that a wrong clock has named neither stops the next ones, nor takes their place.
func TestBackupFromTheFuture(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u := startUnsealed(t, 1)
	u.run("n1", 0, "recovery", "create")
	dir := t.TempDir()
	args := []string{"--to", dir + "/", "--socket", u.Socket("/hexr/operator/ann", time.Hour), "--addr", u.Addr()}
	var log testcluster.Buffer
	execute(t.Context(), append([]string{"backup", "create"}, args...), nil, &log, &log)
	names, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(names) != 1 {
		t.Fatal(&log)
	}
	if err := os.Rename(names[0], regexp.MustCompile(`-\d{8}T`).ReplaceAllString(names[0], "-29990101T")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { execute(ctx, append([]string{"backup", "run", "--keep", "1"}, args...), nil, &log, &log) })
	testcluster.Until(t, "it to wait", func() bool { return strings.Contains(log.String(), "waiting for the next backup") })
	if names, _ = filepath.Glob(filepath.Join(dir, "*")); len(names) != 2 {
		t.Errorf("the folder has %q: %s", names, &log)
	}
}
