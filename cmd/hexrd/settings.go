package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
)

func newSettingsCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "settings", Short: "Show and change cluster settings"}
	cmd.AddCommand(
		clientCommand("get", "Show all settings", cobra.NoArgs,
			func(ctx context.Context, o output, c *client.Client, _ []string) error {
				s, err := c.Settings(ctx)
				if err != nil {
					return err
				}
				return o.pairs(s)
			}),
		clientCommand("set NAME VALUE", "Change a setting", cobra.ExactArgs(2),
			func(ctx context.Context, o output, c *client.Client, args []string) error {
				s, err := c.SetSetting(ctx, args[0], args[1])
				if err != nil {
					return err
				}
				return o.pairs(map[string]string{args[0]: s[args[0]]})
			}),
	)
	return cmd
}
