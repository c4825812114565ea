package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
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
		Short: "Make a node the only voter, after the quorum was lost for good",
		Long: `Make a node the only voter of its cluster. This is for the day when most
voters have lost their disks: with their disks they need no more than a start.

Writes that only the lost nodes had are gone. The command shows what this node
holds, asks the lost nodes at their last addresses, and refuses if one has its disk.
It takes the flags, the environment and the file of ` + "`hexrd start`" + `. A node that runs
meanwhile closes its files for it, and starts again after it. Let the others join anew then:
` + "`hexrd token create NODE-ID --replace`" + `.

Several nodes survived? Give --data-dir for each, and it says which one to recover, and
does nothing else.`,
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
	cmd.Flags().StringVar(&reason, "reason", "the quorum was lost", "goes into the audit")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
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
	_, _ = fmt.Fprint(cmd.OutOrStdout(), "Type yes to go on: ")
	line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	return strings.TrimSpace(line) == "yes"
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
	_, err = fmt.Fprintf(out, "no log goes further than that of %s: recover that one, and let the others join anew.\n"+
		"This can't tell a disk from before an earlier recovery or restore: leave those out\n", dirs[best])
	return err
}

func recoverNode(ctx context.Context, cfg server.Config, out io.Writer, reason string, confirm func() bool) (err error) {
	if unixsocket.Listens(ctx, cfg.AdminSocket) {
		released, err := unixsocket.Open(ctx, cfg.AdminSocket, http.MethodPost, "/release-files", nil)
		if errors.Is(err, unixsocket.ErrNoAnswer) {
			return fmt.Errorf("the running node does not release its files, so stop it: %w", err)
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
	if _, err := fmt.Fprintln(out, "\nAsking the other members. That takes a while if they are silent."); err != nil {
		return err
	}
	if err := r.AskLost(ctx); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(out, "No other member answers. Writes that only they had are gone, also if their disks come back.\n"+
		"That undoes all that was done after the end of this log, such as blocks, rotations and a new recovery key: do that again afterwards.\n"+
		"If you have a backup from after that time, answer no: a restore loses less. Look into the backups' folder.\n"+
		"%s becomes the only voter.\n", r.NodeID()); err != nil {
		return err
	}
	if !confirm() {
		return errors.New("nothing was changed")
	}
	if err := r.Recover(ctx, reason); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "\nrecovered: start %s as usual, unless it runs already. It leads within seconds, and until then `hexrd status` shows no quorum. "+
		"Then run `hexrd join` on each lost node, with an empty directory and a token of `hexrd token create NODE-ID --replace` where nodes need one\n", r.NodeID())
	return err
}

func showHoldings(out io.Writer, r *server.Recovery) error {
	h := r.Holdings
	_, err := fmt.Fprintf(out, "node      %s\nlog       ends at entry %d, of %s\nholds     %d secrets and %d audit rows\n",
		r.NodeID(), h.LastIndex, h.LastTime.UTC().Format(time.RFC3339), h.Secrets, h.AuditRows)
	for _, m := range h.Members {
		heard := "unknown: its log does not go back so far"
		if !m.At.IsZero() {
			heard = m.At.UTC().Format(time.RFC3339)
		}
		_, lineErr := fmt.Fprintf(out, "member    %s at %s, last in the log %s\n", m.GetId(), m.GetAddress(), heard)
		err = errors.Join(err, lineErr)
	}
	return err
}
