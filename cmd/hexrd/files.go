package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
)

func newFilesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "files FILE=PATH...",
		Short: "Sync secrets to files, for programs that read files",
		Long: `Sync secrets to files until SIGTERM. FILE holds the value of the secret at PATH. It is updated
when the secret changes, and removed when the secret is deleted.

Files must be in memory (on a tmpfs), and only this user can read them. Updates are atomic, so a
program never reads a partial value. In a pod, run this as a sidecar with the same user as the
program. The files survive a restart of the sidecar.`,
		Example: `  hexrd files /run/secrets/openai=api-keys/openai`,
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			startService(cmd).UseText()
			files, err := program.ParseFiles(args)
			if err != nil {
				return err
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				defer called(cmd).ExpiryWatch(caller.PrintExpiry(cmd.ErrOrStderr())).Start(ctx)()
				return files.Keep(ctx, c, cmd.ErrOrStderr())
			})
		},
	}
}
