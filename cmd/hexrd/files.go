package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
)

func newFilesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "files FILE=PATH...",
		Short: "Keep files equal to secrets, for programs that read files",
		Long: `Keep files equal to secrets until SIGTERM, for programs that read files. FILE gets the value of the
secret at PATH, again whenever it changes, and goes when the secret does.

Files lie in memory (a tmpfs), and belong to this user alone. They are replaced as a whole, so that
no program reads half a value. In a pod run this as a container beside the program, as the same user:
the files stay if it starts again.`,
		Example: `  hexrd files /run/secrets/openai=api-keys/openai`,
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			files, err := program.ParseFiles(args)
			if err != nil {
				return err
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				return files.Keep(ctx, c, cmd.ErrOrStderr())
			})
		},
	}
}
