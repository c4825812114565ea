package dev

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/internal/durable"
)

// CheckBackup refuses a backup of no cluster, and a file that it would replace or cannot create.
func CheckBackup(dir, file string) error {
	switch {
	case !exists(Layout{dir}.state()):
		return fmt.Errorf("nothing to back up: there is no dev cluster in %s", dir)
	case exists(filepath.Clean(file)):
		return fmt.Errorf("%s exists: name a new file", file)
	case !exists(filepath.Dir(file)):
		return fmt.Errorf("there is no directory %s", filepath.Dir(file))
	}
	return checkFormat(Layout{dir})
}

// Backup writes the cluster in dir to a new file, as a tar.gz that age encrypts. The file gets its name once key and checker
// have opened it. Running nodes are stopped for the copy, and started again.
func Backup(ctx context.Context, dir, file string, to age.Recipient, key age.Identity, checker Checker) error {
	// A running node that has lost a key file must not be stopped: its memory has the only copy.
	if err := checkNodes(ctx, Layout{dir}, checker.CheckKeys); err != nil {
		return fmt.Errorf("no backup was written, because it would not open. If the dev cluster still runs, don't stop it until its keys are back: %w", err)
	}
	f, err := os.CreateTemp(filepath.Dir(file), ".hexrd-backup-")
	if err != nil {
		return fmt.Errorf("create %s: %w", file, err)
	}
	defer func() { _, _ = f.Close(), os.Remove(f.Name()) }()
	encrypted, err := age.Encrypt(f, to) // takes a second, so the nodes still run
	if err != nil {
		return err
	}
	compressed, err := gzip.NewWriterLevel(encrypted, gzip.BestSpeed) // a node's log is mostly preallocated zeros
	if err != nil {
		return err
	}
	started, packed := time.Now(), false
	err = whileStopped(ctx, dir, func(stillStopped func() error) error {
		if err := pack(ctx, Layout{dir}, compressed); err != nil {
			return fmt.Errorf("write %s: %w", file, err)
		}
		err := errors.Join(stillStopped(), compressed.Close(), encrypted.Close(), f.Sync())
		packed = err == nil
		return err
	})
	if !packed {
		return err
	}
	if err := checkCopy(ctx, dir, f, key, checker); err != nil {
		return fmt.Errorf("no backup was written, because the copy does not open: %w", err)
	}
	if err := CheckBackup(dir, file); err != nil {
		return err
	}
	if err := errors.Join(os.Rename(f.Name(), file), durable.SyncDir(filepath.Dir(file))); err != nil {
		return err
	}
	if err != nil {
		return fmt.Errorf("the backup is complete, but the nodes did not start again: %w", err)
	}
	recordBackup(ctx, dir, started)
	return nil
}

// recordBackup lets `hexrd status` show a backup's age, if the cluster runs. The backup is good without that.
func recordBackup(ctx context.Context, dir string, taken time.Time) {
	control, err := Find(ctx, dir)
	if err != nil {
		return
	}
	if op, err := control.Client(ctx, operatorID); err == nil {
		_ = errors.Join(op.BackupStored(ctx, taken), op.Close())
	}
}

// whileStopped calls do while no node runs. The supervisor and brokers keep running, so programs keep their identities. If
// this process is killed meanwhile, the next FindOrStart starts the nodes.
func whileStopped(ctx context.Context, dir string, do func(stillStopped func() error) error) error {
	starting, err := lockStart(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { _ = starting.Close() }()
	switch lock, err := lockDir(dir); {
	case err == nil:
		return errors.Join(do(func() error { return nil }), lock.Close())
	case !errors.Is(err, ErrRunning):
		return err
	}
	c, err := Find(ctx, dir)
	if err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // Ctrl-C must not leave nodes stopped
	stopped, err := c.stopNodes(ctx)
	if err == nil {
		err = do(func() error { return c.checkStopped(ctx) })
	}
	return cmp.Or(err, c.startNodes(ctx, stopped))
}

// stopNodes returns the nodes that it stopped, also if it fails.
func (c *Control) stopNodes(ctx context.Context) (stopped []NodeInfo, _ error) {
	nodes, err := c.Processes(ctx)
	for _, n := range nodes {
		if !n.hasProcess() {
			continue
		}
		// Acknowledged writes survive KILL. TERM would wait for a paused node, and for each leader to find a successor.
		if _, err := c.Signal(ctx, n.ID, "KILL"); err != nil {
			return stopped, err
		}
		stopped = append(stopped, n)
	}
	return stopped, err
}

func (c *Control) checkStopped(ctx context.Context) error {
	if nodes, err := c.Processes(ctx); err != nil || slices.ContainsFunc(nodes, NodeInfo.hasProcess) {
		return errors.New("another command started or stopped the dev cluster during the backup: try again")
	}
	return nil
}
