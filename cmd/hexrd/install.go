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
	var host string
	cmd := &cobra.Command{
		Use: "install DIR [-- COMMAND...]", Short: "Install and start a node or a service under systemd, here or over SSH",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case host != "":
				return nil
			case cmd.Flags().Changed("binary"), cmd.Flags().Changed("ca-key"):
				return errors.New("--binary and --ca-key need --ssh")
			}
			return cobra.MinimumNArgs(1)(cmd, args)
		},
		Long: `Install the directory of a node or a service from "hexrd cert", as root. This creates the user,
copies the files, and enables and starts the unit.

  a node      user hexrd        /etc/hexrd        hexrd.service
  a service   user hexrd-NAME   /etc/hexrd-NAME   hexrd@NAME.service

With --ssh, run this where the CA is. The host makes its own private key, the CA signs it, and
DIR/key.pem is deleted. DIR/installed.yaml records the host and the command, for "hexrd cert renew".
Without DIR, this installs all that the current directory records for the host. An agent's DIR goes
into the user's home. Nodes and services need root there, or sudo without a password.

A service needs its hexrd command, and --addr unless it has --ssh or a local node. It gets every file
in DIR, read-only, in its working directory. A file named env sets its variables, such as a
bucket's credentials. It can write to /var/lib/hexrd-NAME. Installing a new cluster's archiver
from the CA's directory also sets audit_keep to 90d, unless an operator has set it.

Without --ssh, copy DIR to its machine, and delete it afterwards. To renew, repeat the command with
only DIR, which then needs no key. A node or a broker keeps running, and other services restart.

This never touches data, and never replaces /usr/local/bin/hexrd, a unit file or hexrd.yaml. A
certificate that is older than the installed one, or from another CA, needs --replace. Replaced
files are kept in /etc/hexrd.replaced until you delete them.`,
		Example: `  hexrd install node1 --ssh root@node1
  hexrd install broker --ssh root@apps -- broker
  hexrd install --ssh root@node1 --ca-key /media/offline/ca.key
  hexrd install node1
  hexrd install backup --addr node1:7443,node2:7443 -- backup run --to s3://my-backups/hexrd/`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if host != "" {
				return installOverSSH(cmd, host, cfg, args, dryRun)
			}
			cfg.Dir, cfg.Command = args[0], args[1:]
			cfg.Addrs = splitAddrs(cmp.Or(cmd.Flag("addr").Value.String(), os.Getenv(client.AddrEnv)))
			steps, err := install.Plan(cfg)
			if err = cmp.Or(err, checkServiceCommand(cfg.Command)); err != nil {
				return exit.WrongUsage(err)
			}
			if err := install.CheckMachine(); err != nil && !dryRun {
				return err
			}
			return install.Run(cmd.Context(), steps, dryRun, outputOf(cmd).step)
		},
	}
	cmd.Flags().StringVar(&cfg.Name, "name", "", "the service's NAME (default: backup, broker, keysync, archive, ship or witness, from its command)")
	cmd.Flags().BoolVar(&cfg.Replace, "replace", false, "accept a certificate that is older than the installed one, or from another CA; with --ssh, also move DIR to another host")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print the steps, and change nothing")
	cmd.Flags().StringVar(&host, "ssh", "", "install on this [USER@]HOST, through the system's ssh")
	cmd.Flags().String("ca-key", "", "file with the CA's private key, for --ssh (default: ca.key beside DIR)")
	cmd.Flags().String("binary", "", binaryUsage)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if dryRun {
			return run(cmd, args)
		}
		return withDefaultAuditKeep(cmd, args, func() error { return run(cmd, args) })
	}
	return cmd
}

func (o output) step(s install.Step) error { return o.one(s, "%s", s.What) }

func splitAddrs(list string) []string {
	return client.SplitAddrs(strings.Join(strings.Fields(list), ","))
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
