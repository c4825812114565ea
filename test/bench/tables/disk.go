package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/audit"
)

const (
	diskWeeks    = 4
	diskAgents   = 8
	diskNoise    = 2                     // allowed growth: a small store varies with compaction; if no rows were removed, the last ratio would be 4
	diskRows     = audit.RemovalUnit / 2 // audit rows of a day, at least
	diskStep     = time.Second
	removalLimit = 5 * time.Minute // nodes check for old rows every 30 s
	mRemoved     = "hexrd_audit_removed_rows"
)

func newDiskCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "disk", Short: "Measure what a node's disk holds over weeks, whose audit rows are archived and removed", Args: cobra.NoArgs,
		Long: "It moves the nodes' clocks, so it needs a program that was built with -tags hexrdfault.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows, err := measureDisk(cmd.Context(), o)
			if err != nil {
				return err
			}
			return o.write(report{section: "disk", rows: rows, text: fmt.Sprintf(
				"%s. %d agents make %d gets a day in total. An auditor archives each day's rows, and `audit_keep` is 7d.",
				machineName(), diskAgents, diskRows)})
		},
	}
	o.add(cmd, diskStep)
	return cmd
}

// weeks is a cluster whose clocks jump ahead, to simulate some weeks in minutes.
type weeks struct {
	*run
	hexrd   string
	clock   string // a file that says how far the nodes' clocks are ahead
	archive string
	days    int // that have passed
}

func measureDisk(ctx context.Context, o options) (rows []row, err error) {
	dir, err := os.MkdirTemp("", "hexrd-weeks-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	w := &weeks{hexrd: o.hexrd, clock: filepath.Join(dir, "clock"), archive: filepath.Join(dir, "archive")}
	if err := errors.Join(os.Mkdir(w.archive, 0o700), os.Setenv("HEXRD_FAULT_CLOCK", w.clock)); err != nil {
		return nil, err
	}
	if w.run, err = newRun(ctx, o); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.close()) }()
	w.agents = w.agents[:diskAgents]
	if err := w.set(ctx, map[string]string{"audit_keep": "168h"}); err != nil {
		return nil, err
	}
	if err := w.prepare(ctx); err != nil {
		return nil, err
	}
	for week := range diskWeeks {
		for range 7 {
			if err := w.day(ctx); err != nil {
				return nil, err
			}
		}
		bytes, err := w.storeSize(ctx)
		if err != nil {
			return nil, err
		}
		row := row{Name: fmt.Sprintf("a node's store after %d days", w.days), Value: float64(bytes) / (1 << 20), Unit: "MiB"}
		if week > 0 {
			row = row.against("after 7 days", row.Value/rows[0].Value).atMost(diskNoise)
		}
		w.say("%s: %s MiB", row.Name, number(row.Value))
		rows = append(rows, row)
	}
	return rows, nil
}

// day makes a day's accesses, archives them, and moves the clocks to the next day.
func (w *weeks) day(ctx context.Context) error {
	w.days++
	if err := w.fill(ctx, emptySecrets, emptySecrets, w.days*diskRows); err != nil {
		return err
	}
	archive := exec.CommandContext(ctx, w.hexrd, "dev", "exec", "--dir", w.devDir(), auditor, "--", w.hexrd, "audit", "archive", "--to", w.archive)
	if out, err := archive.CombinedOutput(); err != nil {
		return fmt.Errorf("archive the audit: %w: %s", err, out)
	}
	return os.WriteFile(w.clock, fmt.Appendf(nil, "%dh", 24*w.days), 0o600)
}

// storeSize returns the size of a node's store, once the rows older than a week are removed and the size has stopped
// changing.
func (w *weeks) storeSize(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, removalLimit)
	defer cancel()
	store := filepath.Join(w.Nodes(ctx)[0].DataDir, "store")
	for before := int64(0); ; {
		if err := sleep(ctx, settle); err != nil {
			return 0, fmt.Errorf("wait until old audit rows are gone: %w", err)
		}
		s, err := w.nodes[0].Metrics(ctx)
		if err != nil {
			return 0, err
		}
		size, err := sizeOf(store)
		if err != nil {
			return 0, err
		}
		old := (w.days - 6) * diskRows
		if s[mRemoved] >= float64(old-old%audit.RemovalUnit) && size == before {
			return size, nil
		}
		before = size
	}
}

// sizeOf adds up the sizes of the files under dir. It ignores files that vanish meanwhile.
func sizeOf(dir string) (bytes int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, f fs.DirEntry, err error) error {
		if err == nil && f.Type().IsRegular() {
			var info fs.FileInfo
			if info, err = f.Info(); err == nil {
				bytes += info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return bytes, err
}
