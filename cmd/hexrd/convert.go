package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/process"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server"
)

const exporterName = "hexrd-export"

// oldCluster is what `hexrd convert` passes on to the exporter.
type oldCluster struct {
	dirs, keys    []string
	auditFile     string
	allowMinority bool
}

func newConvertCommand() *cobra.Command {
	var old oldCluster
	cmd := &cobra.Command{
		Use:   "convert OLD-DATA-DIR...",
		Short: "Convert a stopped cluster from before 0.1.0 into an empty data directory",
		Long: `Convert a stopped cluster from before 0.1.0 into an empty data directory. Name the data
directories of all its nodes: the command reads the most advanced one, and changes none.

It takes the flags, the environment and the file of ` + "`hexrd start`" + `, and needs the program
hexrd-export (` + "`make exporter`" + `) beside hexrd or in PATH. This node becomes the only voter of
a new cluster. Start it afterwards, and let the others join with empty directories.
See docs/convert.md.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			old.dirs = args
			return runConvert(cmd, old)
		},
	}
	f := cmd.Flags()
	addNodeFlags(f)
	f.StringSliceVar(&old.keys, "old-keys", nil, "the old nodes' wrapper key files, comma-separated, in any order")
	f.StringVar(&old.auditFile, "audit-file", "", "file to write the old audit rows to; it holds paths and identities in clear, but no values")
	f.BoolVar(&old.allowMinority, "allow-minority", false, "convert without the directories of a majority, which may lose acknowledged writes")
	_ = cmd.MarkFlagRequired("old-keys")
	_ = cmd.MarkFlagRequired("audit-file")
	return cmd
}

func runConvert(cmd *cobra.Command, old oldCluster) error {
	cfg, err := newNodeConfig(cmd)
	if err != nil {
		return err
	}
	if err := old.checkOutputs(cfg.DataDir); err != nil {
		return exit.WrongUsage(err)
	}
	program, err := findExporter()
	if err != nil {
		return err
	}
	if err := process.Protect(); err != nil {
		return fmt.Errorf("protect the process: %w", err)
	}
	ctx, stop := untilSignal(cmd)
	defer stop()
	c, err := server.Convert(ctx, cfg, func(ctx context.Context, work string, out io.Writer) error {
		exporter := exec.CommandContext(ctx, program, old.exporterArgs(work)...)
		exporter.Stdout, exporter.Stderr = out, cmd.ErrOrStderr()
		if _, err := exporter.StdinPipe(); err != nil { // it exits when this pipe closes, so it never outlives this process
			return err
		}
		if err := exporter.Run(); err != nil {
			return fmt.Errorf("%s failed: %w", exporterName, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return showConversion(outputOf(cmd), c, old.auditFile)
}

// checkOutputs keeps the command from writing into an old directory, and the readable audit file out of the new one.
func (o oldCluster) checkOutputs(dataDir string) error {
	for _, dir := range o.dirs {
		if err := errors.Join(requireOutside("--data-dir", dataDir, dir), requireOutside("--audit-file", o.auditFile, dir)); err != nil {
			return err
		}
	}
	return requireOutside("--audit-file", o.auditFile, dataDir)
}

func requireOutside(flag, path, dir string) error {
	err := seal.RefuseInside(path, dir)
	if unreadable := (*fs.PathError)(nil); err == nil || errors.As(err, &unreadable) {
		return err
	}
	return fmt.Errorf("%s must be outside %s", flag, dir)
}

func (o oldCluster) exporterArgs(work string) []string {
	args := []string{"export", "--work=" + work, "--audit-file=" + o.auditFile, fmt.Sprintf("--allow-minority=%t", o.allowMinority)}
	for _, key := range o.keys {
		args = append(args, "--key="+key)
	}
	return append(append(args, "--"), o.dirs...)
}

func findExporter() (string, error) {
	if self, err := os.Executable(); err == nil {
		if program, err := exec.LookPath(filepath.Join(filepath.Dir(self), exporterName)); err == nil {
			return program, nil
		}
	}
	program, err := exec.LookPath(exporterName)
	if err != nil {
		return "", fmt.Errorf("%s is neither beside hexrd nor in PATH: build it with `make exporter`, see docs/convert.md", exporterName)
	}
	return program, nil
}

func showConversion(o output, c server.Conversion, auditFile string) error {
	result := map[string]any{
		"cluster_id": fmt.Sprintf("%x", c.ClusterID), "secrets": c.Secrets, "dropped_settings": c.DroppedSettings,
		"old_audit_rows": c.OldAuditRows, "old_audit_root": fmt.Sprintf("%x", c.OldAuditRoot),
	}
	dropped := ""
	if len(c.DroppedSettings) > 0 {
		dropped = "dropped   settings that no longer exist: " + strings.Join(c.DroppedSettings, ", ") + "\n"
	}
	return o.one(result, "cluster   %x\nholds     %d secrets\nold audit %d rows in %s, root %x\n%s\n"+
		"converted: start this node, then let the others join with empty directories and a token from `hexrd token create NODE-ID`.\n"+
		"Do not start the old nodes again.",
		c.ClusterID, c.Secrets, c.OldAuditRows, auditFile, c.OldAuditRoot, dropped)
}
