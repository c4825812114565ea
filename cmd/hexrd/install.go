package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
)

func newInstallCommand() *cobra.Command {
	var cfg install.Config
	var dryRun bool
	cmd := &cobra.Command{
		Use: "install DIR [-- COMMAND...]", Short: "Install and start a node or a service under systemd", Args: cobra.MinimumNArgs(1),
		Long: `Install the directory of a node or a service from "hexrd cert", as root. This creates the user,
copies the files, and enables and starts the unit. Delete DIR afterwards.

  a node      user hexrd        /etc/hexrd        hexrd.service
  a service   user hexrd-NAME   /etc/hexrd-NAME   hexrd@NAME.service

A service needs its hexrd command, and --addr unless this machine has a node. It gets every file
in DIR, read-only, in its working directory. A file named env sets its variables, such as a
bucket's credentials. It can write to /var/lib/hexrd-NAME.

To renew, repeat the command with only DIR, which then needs no key. A node or a broker keeps
running, and other services restart.

This never touches data, and never replaces /usr/local/bin/hexrd, a unit file or hexrd.yaml. A
certificate that is older than the installed one, or from another CA, needs --replace. Replaced
files are kept in /etc/hexrd.replaced until you delete them.`,
		Example: `  hexrd install node1
  hexrd install backup --addr node1:7443,node2:7443 -- backup run --to s3://my-backups/hexrd/`,
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg.Dir, cfg.Command = args[0], args[1:]
			cfg.Addrs = strings.Fields(strings.ReplaceAll(cmp.Or(cmd.Flag("addr").Value.String(), os.Getenv(client.AddrEnv)), ",", " "))
			steps, err := install.Plan(cfg)
			if err = cmp.Or(err, checkServiceCommand(cfg.Command)); err != nil {
				return exit.WrongUsage(err)
			}
			if err := install.CheckMachine(); err != nil && !dryRun {
				return err
			}
			for _, step := range steps {
				err := outputOf(cmd).one(step, "%s", step.What)
				if err == nil && !dryRun {
					err = step.Do(cmd.Context())
				}
				if err != nil {
					return fmt.Errorf("%s: %w", step.What, err)
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&cfg.Name, "name", "", "the service's NAME (default: backup, broker, keysync, archive, ship or witness, from its command)")
	cmd.Flags().BoolVar(&cfg.Replace, "replace", false, "accept a certificate that is older than the installed one, or from another CA")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print the steps, and change nothing")
	return cmd
}

// checkServiceCommand finds a mistake before it replaces the command of a working service.
func checkServiceCommand(args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd, rest, err := newRootCommand().Find(args)
	if err != nil {
		return err
	}
	if err := cmp.Or(cmd.ParseFlags(rest), cmd.ValidateArgs(cmd.Flags().Args())); err != nil {
		return fmt.Errorf("%s: %w", cmd.CommandPath(), err)
	}
	if every := cmd.Flag("every"); every != nil && cmd.Parent().Name() == "audit" && !every.Changed {
		return errors.New(cmd.CommandPath() + " would exit after one run: add --every, as in --every 10m")
	}
	return nil
}
