// Command hexrd-export reads the data of hexrd 8f0e94c for `hexrd convert`, and verifies the audit file that a conversion leaves.
// It is compiled inside that release's source tree: see build.sh.
package main

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/internal/export"
)

func main() {
	root := &cobra.Command{
		Use: "hexrd-export", Short: "Read the data of hexrd 8f0e94c for `hexrd convert`",
		SilenceUsage: true, SilenceErrors: true, CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.AddCommand(newExportCommand(), newVerifyCommand())
	if err := root.Execute(); err != nil {
		fmt.Fprintln(os.Stderr, "hexrd-export:", err)
		os.Exit(1)
	}
}

// options are the flags of the export command.
type options struct {
	keys            []string
	work, auditFile string
	allowMinority   bool
}

func newExportCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "export DATA-DIR...", Hidden: true, Args: cobra.MinimumNArgs(1), // only `hexrd convert` runs it
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if info, err := os.Stdout.Stat(); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
				return errors.New("the export holds values in clear, and is written only to a pipe: run `hexrd convert`")
			}
			unix.Umask(0o077)
			if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
				return fmt.Errorf("protect the process: %w", err)
			}
			go func() { // standard input closes when `hexrd convert` is killed
				_, _ = io.Copy(io.Discard, os.Stdin)
				os.Exit(1)
			}()
			return run(cmd.Context(), dirs, o)
		},
	}
	cmd.Flags().StringArrayVar(&o.keys, "key", nil, "a wrapper key file")
	cmd.Flags().StringVar(&o.work, "work", "", "directory for copies of the data directories")
	cmd.Flags().StringVar(&o.auditFile, "audit-file", "", "file for the audit rows")
	cmd.Flags().BoolVar(&o.allowMinority, "allow-minority", false, "don't require a majority of the voters")
	for _, name := range []string{"key", "work", "audit-file"} {
		_ = cmd.MarkFlagRequired(name)
	}
	return cmd
}

// run writes the stream to standard output, and then the audit file.
func run(ctx context.Context, dirs []string, o options) (err error) {
	nodes, err := openNodes(ctx, dirs, o.keys)
	if err != nil {
		return err
	}
	best, err := mostAdvanced(ctx, nodes, o.work)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, best.close(ctx)) }()
	if err := requireMajority(ctx, nodes, best.Servers()); err != nil && !o.allowMinority {
		return err
	}
	store := best.Store()
	cluster, err := store.ExportCluster()
	if err != nil {
		return err
	}
	header := newAuditHeader(cluster, store.Members())
	if err := checkReplaceable(o.auditFile, header); err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "converting %s\n", best.source)
	stream := gob.NewEncoder(os.Stdout)
	if err := stream.Encode(cluster); err != nil {
		return err
	}
	if err := store.ExportSecrets(func(s export.Secret) error { return stream.Encode(s) }); err != nil {
		return fmt.Errorf("%s: %w", best.source, err)
	}
	return writeAuditFile(ctx, o.auditFile, header, store)
}
