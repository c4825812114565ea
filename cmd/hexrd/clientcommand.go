package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
)

// clientCommand makes a command that runs do with a client of the cluster.
func clientCommand(use, short string, args cobra.PositionalArgs, do func(ctx context.Context, o output, c *client.Client, args []string) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				return do(ctx, outputOf(cmd), c, args)
			})
		},
	}
}

// scopedCommand is a clientCommand with the flags --scope, --agent and --tenant.
func scopedCommand(use, short string, args cobra.PositionalArgs,
	do func(ctx context.Context, o output, c *client.Client, scope string, args []string) error,
) *cobra.Command {
	var cmd *cobra.Command
	cmd = clientCommand(use, short, args, func(ctx context.Context, o output, c *client.Client, args []string) error {
		scope, err := scopeOf(ctx, cmd, c)
		if err != nil {
			return err
		}
		return do(ctx, o, c, scope, args)
	})
	addScopeFlags(cmd)
	return cmd
}
