package main

import (
	"context"
	"errors"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/archive"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/bucket"
)

func newAuditArchiveCommand() *cobra.Command {
	var to, from string
	var o archive.Options
	var every schedule
	cmd := &cobra.Command{
		Use: "archive", Short: "Copy the audit into a folder or bucket, where it needs no node", Args: cobra.NoArgs,
		Long: `Copy what is new of the audit into a folder or bucket, where it needs no node. It takes an
auditor's SVID. Run it again at any time, or with --every as a service: it goes on where it
was. Once the setting audit_keep is set, nodes remove old rows that are archived.

Standard tools for transparency logs check the archive (C2SP tlog-tiles). The tree in it can
be public. The rows say who used what: with --reader they are sealed, and only the owners of
those keys read them.

` + placesHelp,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return every.run(cmd, "the archive is not complete: it is tried again", func(ctx context.Context, log *slog.Logger, out output) error {
				o.Log = log
				made, err := archiveOnce(ctx, cmd, to, from, o)
				if err != nil {
					return err
				}
				return out.one(map[string]any{"rows": made.Size, "origin": made.Origin()}, "the archive has all %d audit rows of %s", made.Size, made.Origin())
			})
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "a folder, or a bucket")
	cmd.Flags().StringVar(&from, "from", "", "begin a new archive with the rows of this one, for after a recovery or a restore")
	cmd.Flags().StringArrayVar(&o.Readers, "reader", nil, "an age public key (age1...) that opens the rows; may be repeated, and later runs need it, too")
	every.add(cmd)
	_ = cmd.MarkFlagRequired("to")
	return cmd
}

func archiveOnce(ctx context.Context, cmd *cobra.Command, to, from string, o archive.Options) (made audit.Checkpoint, err error) {
	f, err := bucket.OpenFolder(ctx, to)
	if err != nil {
		return made, usageError(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if from != "" {
		if o.From, err = bucket.OpenFolder(ctx, from); err != nil {
			return made, usageError(err)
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
