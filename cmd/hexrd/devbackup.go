package main

import (
	"context"
	"errors"
	"os"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/localstate"
)

const passphraseHelp = "\n\nWithout a terminal, the passphrase is the first line of standard input." //nolint:gosec // help text

func newDevBackupCommand(dir *string) *cobra.Command {
	return &cobra.Command{
		Use: "backup FILE", Short: "Back up the dev cluster, encrypted with a passphrase", Args: cobra.ExactArgs(1),
		Long: `Write the dev cluster's secrets, audit log and projects to a new file, encrypted with a
passphrase (age). Whoever has both can read every key, including hidden ones. Running
nodes restart, which delays calls for a moment. The command fails unless the copy opens.` + passphraseHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			file := args[0]
			if file == "-" {
				return exit.WrongUsage(bucket.ErrDash)
			}
			if err := dev.CheckBackup(*dir, file); err != nil {
				return err
			}
			passphrase, err := readPassphrase(cmd, "New passphrase: ", "Repeat it: ")
			if err != nil {
				return err
			}
			if passphrase.unfit != nil {
				return passphrase.unfit
			}
			to, err := age.NewScryptRecipient(passphrase.words)
			if err != nil {
				return err
			}
			ctx, stop := untilSignal(cmd)
			defer stop()
			if _, err := devproject.Load(*dir); err != nil { // a restore would refuse the backup
				return err
			}
			if err := dev.Backup(ctx, *dir, file, to, passphrase.identities()[0], nodeChecker{}); err != nil {
				return err
			}
			return outputOf(cmd).one(map[string]string{"name": file}, "%s: backed up. Keep the file and its passphrase away from this machine", file)
		},
	}
}

func newDevRestoreCommand(dir *string) *cobra.Command {
	var replace bool
	cmd := &cobra.Command{
		Use: "restore FILE", Short: "Restore the dev cluster from a backup, on any machine", Args: cobra.ExactArgs(1),
		Long: `Restore and start the dev cluster from a file of "hexrd dev backup", and list its projects.
Projects keep their place relative to the home directory. For one that is elsewhere now, run
"hexrd project link" there.` + passphraseHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := restoreDev(cmd, *dir, args[0], replace); err != nil {
				return err
			}
			cmd.PrintErrln("hexrd: restored the dev cluster in", *dir)
			if *dir != caller.DevDir() {
				cmd.PrintErrf("hexrd: to use it and its projects, set %s to that directory\n", dev.DirEnv)
			}
			if _, err := devConfig(cmd).FindOrStart(cmd.Context(), *dir); err != nil {
				return err
			}
			return listProjects(cmd, *dir)
		},
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "stop an existing dev cluster, and move it to a subdirectory")
	return cmd
}

func restoreDev(cmd *cobra.Command, dir, file string, replace bool) error {
	if file == "-" {
		return exit.WrongUsage(bucket.ErrDash)
	}
	in, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	if err := dev.CheckRestore(dir, replace); err != nil {
		return err
	}
	passphrase, err := readPassphrase(cmd, "Passphrase: ")
	if err != nil {
		return err
	}
	ctx, stop := untilSignal(cmd)
	defer stop()
	movedTo, err := dev.Restore(ctx, dir, in, replace, devproject.MoveHome, passphrase.identities()...)
	if movedTo != "" {
		cmd.PrintErrf("hexrd: the previous cluster stays in %s until you delete it. To use it, set %s to that directory\n", movedTo, dev.DirEnv)
		if fronts, _ := os.ReadDir(localstate.Fronts.Path(movedTo)); len(fronts) > 0 {
			cmd.PrintErrln("hexrd: its fronts are closed. Run `hexrd project env` or `hexrd project compose` again where you used them, and restart those programs")
		}
	}
	if err != nil {
		return err
	}
	return markSandboxed(ctx, dir)
}

// markSandboxed is for the backups of 0.4.0, which gave no ledger to an agent whose sandboxes all ran with --only.
func markSandboxed(ctx context.Context, dir string) error {
	projects, err := devproject.Load(dir)
	for _, p := range projects {
		if p.Sandbox != nil {
			err = errors.Join(err, quarantine.Mark(ctx, dir, p.Agent))
		}
	}
	return err
}
