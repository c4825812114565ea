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
	cmd := &cobra.Command{Use: use, Short: short, Args: args}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
			return do(ctx, outputOf(cmd), c, scope, args)
		})
	}
	addScopeFlags(cmd)
	return cmd
}

// withScope is withClient for a command with the scope flags.
func withScope(cmd *cobra.Command, do func(ctx context.Context, c *client.Client, scope string) error) error {
	return withClient(cmd, func(ctx context.Context, c *client.Client) error {
		scope, err := scopeOf(ctx, cmd, c, "")
		if err != nil {
			return err
		}
		return do(ctx, c, scope)
	})
}
