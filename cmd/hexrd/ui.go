package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ui"
)

func newUICommand() *cobra.Command {
	var port uint16
	cmd := &cobra.Command{
		Use: "ui", Short: "Serve a web console on this machine", Args: cobra.NoArgs,
		Long: `Serve a web console on this machine that shows the cluster, its audit log and its secrets.
The console has the permissions of the identity that runs this command, and never shows a
secret's value. The printed URL works once. The session ends on Ctrl-C, or after 15 minutes
of inactivity.

With no configuration, the console shows this machine's dev cluster. There you can also kill
and start nodes, and switch to any identity. In a project's directory, it opens on that
project's secrets.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := untilSignal(cmd)
			defer stop()
			return runUI(ctx, cmd, port)
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "port on 127.0.0.1 (default: a free one)")
	return cmd
}

func runUI(ctx context.Context, cmd *cobra.Command, port uint16) error {
	who, err := callerOf(cmd)
	if err != nil {
		return err
	}
	cfg := ui.Config{Port: port, Project: who.Project, ProjectAgents: who.ProjectAgents, Provisioner: who.Provisioner, Recorder: recorderOf(cmd)}
	if cfg.Client, err = chosenConfig(ctx, cmd); err != nil {
		return err
	}
	if who.DevDir != "" {
		cfg.Files = readRewrittenFiles
		if cfg.Dev, err = find(cmd, who.DevDir); err != nil {
			return err
		}
	}
	s, err := ui.Open(ctx, cfg)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), "Open this address in a browser on this machine. It works once:\n\n  %s\n\nPress Ctrl-C to stop.\n", s.Address())
	err = s.Wait(ctx, func() {
		_, _ = fmt.Fprintln(cmd.OutOrStdout(), "The session expired after 15 minutes of inactivity. Close the browser tab, then press Ctrl-C.")
	})
	return errors.Join(err, s.Close())
}
