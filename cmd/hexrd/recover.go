package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/server"
)

func newRecoverCommand() *cobra.Command {
	var reason string
	var yes bool
	dirs := &directories{}
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover from permanent quorum loss by making one node the only voter",
		Long: `Make a node the only voter of its cluster. Use this when a majority of the voters have lost
their disks. If their disks are intact, just restart them.

Writes that only the lost nodes had are lost. The command shows what this node holds, contacts
the lost nodes at their last addresses, and refuses to continue if one still has its disk.

It takes the same flags, environment variables and config file as ` + "`hexrd start`" + `. If the node is
running, it closes its files during the recovery and restarts afterwards. Then rejoin the other
nodes with tokens from ` + "`hexrd token create NODE-ID --replace`" + `.

The cluster refuses agents until an operator runs "hexrd open". If its feature level is below 4,
the recovery raises it to 4.

If several nodes survived, pass --data-dir once for each. The command then only reports which
one to recover.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(dirs.given) > 1 {
				return compareSurvivors(cmd.OutOrStdout(), dirs.given)
			}
			cfg, err := nodeConfig(cmd)
			if err != nil {
				return err
			}
			ctx, stop := untilSignal(cmd)
			defer stop()
			return recoverNode(ctx, cfg, cmd.OutOrStdout(), reason, func() bool { return yes || confirmed(cmd) })
		},
	}
	addNodeFlags(cmd.Flags())
	dir := cmd.Flags().Lookup("data-dir")
	dirs.Value, dir.Value = dir.Value, dirs
	cmd.Flags().StringVar(&reason, "reason", "the quorum was lost", "reason to record in the audit log")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// directories is --data-dir, which may be given several times here.
type directories struct {
	pflag.Value
	given []string
}

func (d *directories) Set(dir string) error {
	d.given = append(d.given, dir)
	return d.Value.Set(dir)
}

func confirmed(cmd *cobra.Command) bool {
	endBySignal()
	return confirm(cmd.InOrStdin(), cmd.OutOrStdout(), "continue")
}

func compareSurvivors(out io.Writer, dirs []string) error {
	ends, best, err := server.CompareSurvivors(dirs)
	if err != nil {
		return err
	}
	for i, end := range ends {
		if _, err := fmt.Fprintf(out, "%s: the log ends at entry %d of term %d\n", dirs[i], end.Index, end.Term); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintf(out, "%s has the most recent log: recover that node, then rejoin the others.\n"+
		"This comparison cannot detect disks from before an earlier recovery or restore: leave those out\n", dirs[best])
	return err
}

func recoverNode(ctx context.Context, cfg server.Config, out io.Writer, reason string, confirm func() bool) (err error) {
	if unixsocket.Listens(ctx, cfg.AdminSocket) {
		released, err := unixsocket.Open(ctx, cfg.AdminSocket, http.MethodPost, "/release-files", nil)
		if errors.Is(err, unixsocket.ErrNoAnswer) {
			return fmt.Errorf("the running node did not release its files; stop it and try again: %w", err)
		}
		if err != nil {
			return err
		}
		defer func() { _ = released.Close() }() // the node keeps its files closed until then
	}
	r, err := server.OpenRecovery(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if err := showHoldings(out, r); err != nil {
		return err
	}
	if _, err := fmt.Fprintln(out, "\nContacting the other members. This takes a while if they are unreachable."); err != nil {
		return err
	}
	if err := r.AskLost(ctx); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(out, "No other member answers. Writes that only they had will be lost, even if their disks come back.\n"+
		"That includes all blocks, rotations and recovery key changes after the end of this log: repeat them afterwards.\n"+
		"Check your backups first. If one is newer than this log, answer no: a restore loses less data.\n"+
		"%s%s becomes the only voter.\n", levelNotice(r.Holdings.Level), r.NodeID()); err != nil {
		return err
	}
	if !confirm() {
		return errors.New("nothing was changed")
	}
	if err := r.Recover(ctx, reason); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "\nrecovered: start %s as usual, unless it is already running. It becomes leader within seconds; until "+
		"then `hexrd status` shows no quorum.\n"+
		"Then run `hexrd join` on each lost node, with an empty data directory and, if tokens are required, one "+
		"from `hexrd token create NODE-ID --replace`.\n%s\n", r.NodeID(), closedAdvice)
	return err
}

func showHoldings(out io.Writer, r *server.Recovery) error {
	h := r.Holdings
	_, err := fmt.Fprintf(out, "node      %s\nlog       ends at entry %d, written %s\nholds     %d secrets and %d audit rows\n",
		r.NodeID(), h.LastIndex, h.LastTime.UTC().Format(time.RFC3339), h.Secrets, h.AuditRows)
	for _, m := range h.Members {
		heard := "unknown: the log does not go back that far"
		if !m.At.IsZero() {
			heard = m.At.UTC().Format(time.RFC3339)
		}
		_, lineErr := fmt.Fprintf(out, "member    %s at %s, last in the log %s\n", m.GetId(), m.GetAddress(), heard)
		err = errors.Join(err, lineErr)
	}
	return err
}
