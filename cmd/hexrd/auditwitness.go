package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/witness"
)

func newAuditWitnessCommand() *cobra.Command {
	var every schedule
	cmd := &cobra.Command{
		Use: "witness", Short: "Have witnesses sign the audit, so that nobody can rewrite it unseen", Args: cobra.NoArgs,
		Long: `Take the audit's size and root to witnesses, and their signatures back to the nodes. A witness signs
only what goes on from what it has seen before. So people who trust none of the nodes still know that
the history is the same for all of them, and was never rewritten.

An operator names the witnesses, and how many must sign:

    hexrd settings set audit_witnesses "$(cat POLICY)"

Run this with --every as a service, on any one machine that reaches both the nodes and the witnesses. It
takes an SVID of the class witness, which can do nothing else.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return every.run(cmd, "the audit's witnesses did not sign: they are asked again", func(ctx context.Context, log *slog.Logger, out output) error {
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
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	witnesses, err := audit.ParseWitnesses(string(text))
	if err == nil && len(witnesses.Keys()) == 0 {
		err = errors.New("it names nobody")
	}
	if err != nil {
		return fmt.Errorf("it is no list of witnesses, each with its URL, and a quorum: %w", err)
	}
	w.Witnesses, w.file = witnesses, file
	return nil
}
