package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/backup"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/bucket"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
)

const placesHelp = `A place is a path, or file:/PATH, s3://BUCKET/NAME, gs://BUCKET/NAME or azblob://CONTAINER/NAME,
with the credentials that the cloud's own tools would find. With a slash at its end it is a
folder. What the cloud's client has to know goes behind a question mark:
s3://backups/?region=eu-central-1.`

func newBackupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Back up the running cluster, for the day when all nodes are gone",
		Long: `Back up the running cluster, for the day when all nodes are gone: ` + "`hexrd restore`" + ` begins
a cluster with a backup. It is sealed. Shares of the recovery key open it, or a KMS key that
unseals the cluster, and nothing else.

` + placesHelp,
	}
	cmd.AddCommand(newBackupCreateCommand(), newBackupRunCommand(), newBackupVerifyCommand())
	return cmd
}

func newBackupCreateCommand() *cobra.Command {
	var to string
	cmd := clientCommand("create", "Back up the cluster now, while it works", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			f, name, err := bucket.Open(ctx, to)
			if err != nil {
				return usageError(err)
			}
			made, err := backup.Create(ctx, c, f, name)
			if err := errors.Join(err, f.Close()); err != nil {
				return err
			}
			return o.one(made, "%s: %d bytes, as of %s", made.Name, made.Size, made.Time.UTC().Format(time.RFC3339))
		})
	cmd.Long = "Back up the cluster now, while it works. It takes an operator's SVID. In a folder, each\nbackup is named after its second.\n\n" + placesHelp
	cmd.Flags().StringVar(&to, "to", "", "a file, or a place in a bucket")
	_ = cmd.MarkFlagRequired("to")
	return cmd
}

func newBackupRunCommand() *cobra.Command {
	s := backup.Schedule{}
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Back up the cluster on a schedule, until SIGTERM",
		Long: `Back up the cluster on a schedule, until SIGTERM. Run it on any machine as a service. It
survives failures of nodes and of the bucket, and deletes old backups of this cluster alone.

` + placesHelp,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if s.Every < time.Second || s.Keep < 1 {
				return usageError(errors.New("--every is at least 1s, and --keep at least 1"))
			}
			var err error
			if s.Cluster, err = clientConfig(cmd); err != nil {
				return err
			}
			f, err := bucket.OpenFolder(cmd.Context(), s.Where) // a service that can never store anything must not look active
			if err != nil {
				return usageError(err)
			}
			if err := f.Close(); err != nil {
				return err
			}
			s.Log = serviceLogger(cmd)
			ctx, stop := untilSignal(cmd)
			defer stop()
			s.Run(ctx)
			return nil
		},
	}
	cmd.Flags().StringVar(&s.Where, "to", "", "a folder, or a bucket")
	s.Every = time.Hour
	cmd.Flags().Var(durationFlag{&s.Every}, "every", "time between backups")
	cmd.Flags().IntVar(&s.Keep, "keep", 48, "how many of this cluster's backups stay")
	_ = cmd.MarkFlagRequired("to")
	return cmd
}

func newBackupVerifyCommand() *cobra.Command {
	var shares, unsealers []string
	cmd := &cobra.Command{
		Use:   "verify PLACE",
		Short: "Read all of a backup, verify its audit, and say what it holds",
		Long: `Read all of a backup, verify its audit against the checkpoint in it, which a majority of the
members signed, and say what it holds. This needs no cluster, and room for the backup in TMPDIR.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o := outputOf(cmd)
			return withBackup(cmd, args[0], shares, unsealers, func(ctx context.Context, in io.Reader, opener keyring.Opener) (err error) {
				dir, err := os.MkdirTemp("", "hexrd-verify-")
				if err != nil {
					return err
				}
				defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
				b, err := server.VerifyBackup(ctx, dir, in, opener)
				if err != nil {
					return err
				}
				return showBackup(o, b)
			})
		},
	}
	cmd.Flags().StringSliceVar(&shares, "shares", nil, "files with shares of the recovery key, comma-separated; - is standard input")
	cmd.Flags().StringSliceVar(&unsealers, "unseal", nil, "a KMS key that unseals the cluster, such as awskms:ARN")
	cmd.MarkFlagsOneRequired("shares", "unseal")
	return cmd
}

func newRestoreCommand() *cobra.Command {
	var shares []string
	cmd := &cobra.Command{
		Use:   "restore PLACE",
		Short: "Begin a cluster with a backup, in an empty data directory",
		Long: `Begin a cluster with a backup, in an empty data directory. This is for the day when no node
is left, or only one that went down before the backup was made. Else ` + "`hexrd recover`" + ` loses less.

It takes the flags, the environment and the file of ` + "`hexrd start`" + `. What --unseal names opens
the node from now on, and the backup, too, if that is a KMS key; else give --shares. The node
becomes the only voter of a new epoch, under any ID and address. Start it after this, if it
does not wait there already, and add the others with ` + "`hexrd join`" + ` and a token of
` + "`hexrd token create NODE-ID`" + `. Use --replace when reusing a node ID.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o := outputOf(cmd)
			cfg, err := nodeConfig(cmd)
			if err != nil {
				return err
			}
			return withBackup(cmd, args[0], shares, cfg.Unseal, func(ctx context.Context, in io.Reader, opener keyring.Opener) error {
				b, err := server.Restore(ctx, cfg, in, opener)
				if err != nil {
					return err
				}
				if err := showBackup(o, b); err != nil || o.json {
					return err
				}
				_, err = fmt.Fprintln(o.w, "\nrestored: start this node as usual, unless it runs already. It leads within seconds, and until then `hexrd status` may say that there is no quorum, or no cluster. Then run `hexrd join` on the others, with empty directories "+
					"and a token of `hexrd token create NODE-ID --replace` where nodes need one.\n"+
					"All that was done after the backup is undone, such as blocks, rotations and a new recovery key: do that again")
				return err
			})
		},
	}
	addNodeFlags(cmd.Flags())
	cmd.Flags().StringSliceVar(&shares, "shares", nil, "files with shares of the recovery key, comma-separated; - is standard input")
	return cmd
}

// withBackup opens a backup, and passes it to do with the shares or unsealers that open its keyring.
func withBackup(cmd *cobra.Command, where string, shares, unsealers []string, do func(context.Context, io.Reader, keyring.Opener) error) (err error) {
	ctx, stop := untilSignal(cmd)
	defer stop()
	opener := keyring.Opener{Unsealers: unsealers}
	if opener.Shares, err = readShares(shares); err != nil {
		return usageError(err)
	}
	f, name, err := bucket.Open(ctx, where)
	if err != nil {
		return usageError(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	in, err := backup.Read(ctx, f, name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	return do(ctx, in, opener)
}

func showBackup(o output, b server.Backup) error {
	result := map[string]any{
		"cluster_id": fmt.Sprintf("%x", b.ClusterID), "time": b.LastTime.UTC(), "secrets": b.Secrets, "audit_rows": b.AuditRows,
		"signed_rows": b.Checkpoint.Size, "signers": b.Signers, "audit_key": b.LogKey,
	}
	return o.one(result, "cluster   %x\ntime      %s\nholds     %d secrets and %d audit rows\nverified  %d rows, signed by %s\naudit key %s",
		b.ClusterID, b.LastTime.UTC().Format(time.RFC3339), b.Secrets, b.AuditRows, b.Checkpoint.Size, strings.Join(b.Signers, ", "), b.LogKey)
}
