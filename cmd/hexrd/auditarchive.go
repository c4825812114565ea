package main

import (
	"context"
	"errors"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/archive"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

func newAuditArchiveCommand() *cobra.Command {
	var to, from string
	var o archive.Options
	var every schedule
	cmd := &cobra.Command{
		Use: "archive", Short: "Archive the audit log to a directory or bucket", Args: cobra.NoArgs,
		Long: `Copy new audit rows to a directory or bucket, where they can be read without a node.
Requires an auditor's SVID. Each run resumes where the last one stopped; use --every to run
it as a service. Nodes delete archived rows that are older than the setting audit_keep, unless it is 0.

Standard transparency log tools can verify the archive (C2SP tlog-tiles). Its Merkle tree is
safe to publish, but the rows show who used which secret. With --reader, the rows are
encrypted, and only the holders of those keys can read them.

` + placesHelp,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return every.run(cmd, "archiving failed; will retry", func(ctx context.Context, log *slog.Logger, out output) error {
				o.Log = log
				made, err := archiveOnce(ctx, cmd, to, from, o)
				if err != nil {
					return err
				}
				return out.one(map[string]any{"rows": made.Size, "origin": made.Origin()},
					"archived the new rows of %s, which now has %d. Earlier rows were not read again: `hexrd audit verify --archive` checks them", made.Origin(), made.Size)
			})
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "destination directory or bucket")
	cmd.Flags().StringVar(&from, "from", "", "start a new archive with the rows of this existing one, after a recovery or restore")
	cmd.Flags().StringArrayVar(&o.Readers, "reader", nil, "age public key (age1...) to encrypt the rows for; can be repeated; pass it on every run")
	every.add(cmd)
	_ = cmd.MarkFlagRequired("to")
	return cmd
}

func archiveOnce(ctx context.Context, cmd *cobra.Command, to, from string, o archive.Options) (made audit.Checkpoint, err error) {
	f, err := bucket.OpenFolder(ctx, to)
	if err != nil {
		return made, exit.WrongUsage(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if from != "" {
		if o.From, err = bucket.OpenFolder(ctx, from); err != nil {
			return made, exit.WrongUsage(err)
		}
		defer func() { err = errors.Join(err, o.From.Close()) }()
	}
	c, err := dial(ctx, cmd)
	if err != nil {
		return made, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return archive.Write(ctx, c, f, o)
}
