package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestStarvedBackupScheduleWarns(t *testing.T) {
	t.Parallel()
	u := startUnsealed(t, 1)
	u.run("n1", 0, "recovery", "create")
	dir, operator := t.TempDir(), u.Socket("/hexr/operator/ann", time.Hour)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	start := func(every string) (logged func(string) int) {
		var log testcluster.Buffer
		running.Go(func() {
			execute(ctx, []string{"backup", "run", "--every", every, "--to", dir + "/", "--socket", operator, "--addr", u.Addr()}, nil, &log, &log)
		})
		return func(text string) int { return strings.Count(log.String(), text) }
	}
	const warning = "give each schedule its own folder"

	first := start("1s")
	testcluster.Until(t, "two backups", func() bool { return first("a backup is stored") >= 2 })
	restarted := start("1d")
	testcluster.Until(t, "it to wait", func() bool { return restarted("waiting for the next backup") > 0 })
	if first(warning)+restarted(warning) > 0 {
		t.Fatal("a service warns of its own backups, or of those from before its start")
	}

	names, err := filepath.Glob(filepath.Join(dir, "*.backup"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no backup: %v", err)
	}
	prefix := names[0][:strings.LastIndex(names[0], "-")+1]
	testcluster.Until(t, "a warning", func() bool {
		rival := prefix + time.Now().Add(time.Second).UTC().Format("20060102T150405Z.backup") // always there first
		if err := os.WriteFile(rival, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		return first(warning) > 0
	})
}
