package main

import (
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/remote"
)

const binaryUsage = "file with a Linux build of hexrd, for hosts that need one and that this program doesn't fit"

// sshConfig reads the flags that `hexrd install` and `hexrd cert renew` share.
func sshConfig(cmd *cobra.Command) remote.Config {
	timeout, _ := cmd.Flags().GetDuration("timeout")
	return remote.Config{CAKey: cmd.Flag("ca-key").Value.String(), Binary: cmd.Flag("binary").Value.String(), Timeout: timeout, Stderr: cmd.ErrOrStderr()}
}

// installOverSSH ignores HEXR_ADDR, which says how this machine reaches a cluster.
func installOverSSH(cmd *cobra.Command, host string, what install.Config, args []string, dryRun bool) error {
	ctx, stop := untilSignal(cmd)
	defer stop()
	c := sshConfig(cmd)
	c.DryRun, c.Show = dryRun, outputOf(cmd).step
	what.Addrs = splitAddrs(cmd.Flag("addr").Value.String())
	if len(args) == 0 || cmd.ArgsLenAtDash() == 0 {
		if what.Name != "" || what.Replace || len(what.Addrs)+len(args) > 0 {
			return exit.Usagef("--name, --addr, --replace and a command need a DIR")
		}
		return remote.Reinstall(ctx, c, host, ".")
	}
	what.Dir, what.Command = args[0], args[1:]
	if err := checkServiceCommand(what.Command); err != nil {
		return exit.WrongUsage(err)
	}
	return remote.Install(ctx, c, host, what)
}

func newReceiveInstallCommand() *cobra.Command {
	return &cobra.Command{
		Use: remote.ReceiveCommand, Short: "Serve `hexrd install --ssh` on standard input and output", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP) // outlive the connection
			remote.Receive(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
			return nil
		},
	}
}
