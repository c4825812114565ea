package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/witness"
	"github.com/hexrdev/hexrd/internal/textfile"
)

func newAuditWitnessCommand() *cobra.Command {
	var every schedule
	cmd := &cobra.Command{
		Use: "witness", Short: "Have witnesses cosign the audit log, so that rewrites are detectable", Args: cobra.NoArgs,
		Long: `Send the audit log's size and root to witnesses, and store their signatures in the cluster. A witness
signs only a log that extends the one it saw before. So people who trust none of the nodes can still
verify that everyone sees the same history, and that it was never rewritten.

An operator configures the witnesses and how many must sign:

    hexrd settings set audit_witnesses "$(cat POLICY)"

Run this command as a service with --every, on one machine that can reach both the nodes and the
witnesses. It requires an SVID of class witness, which has no other permissions.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return every.run(cmd, "witnessing failed; will retry", func(ctx context.Context, log *slog.Logger, out output) error {
				signed, err := witnessOnce(ctx, cmd, log)
				if err != nil {
					return err
				}
				return out.one(map[string]any{"rows": signed.Size, "origin": signed.Origin()}, "witnesses signed the %d audit rows of %s", signed.Size, signed.Origin())
			})
		},
	}
	every.add(cmd)
	return cmd
}

// witnessOnce connects for each round, so that a failed connection is retried like any other failure.
func witnessOnce(ctx context.Context, cmd *cobra.Command, log *slog.Logger) (signed audit.Checkpoint, err error) {
	c, err := dial(ctx, cmd)
	if err != nil {
		return signed, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return witness.Sign(ctx, c, log)
}

// witnessFlag is --witnesses: the witnesses whose signatures a verification requires, beside the log's.
type witnessFlag struct {
	audit.Witnesses
	file string
}

func (w *witnessFlag) String() string { return w.file }
func (w *witnessFlag) Type() string   { return "file" }

// Set reads the file. An empty name, as from a variable that is not set, is an error and doesn't switch the check off.
func (w *witnessFlag) Set(file string) error {
	text, err := textfile.Read(file)
	if err != nil {
		return err
	}
	witnesses, err := audit.ParseOfflineWitnesses(string(text))
	if err == nil && len(witnesses.Keys()) == 0 {
		err = errors.New("it lists no witnesses")
	}
	if err != nil {
		return fmt.Errorf("expected a list of witnesses and a quorum: %w", err)
	}
	w.Witnesses, w.file = witnesses, file
	return nil
}
