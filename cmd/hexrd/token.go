package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
)

func newTokenCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Tokens that let new nodes join"}
	ttl := time.Hour
	var replace bool
	var create *cobra.Command
	create = clientCommand("create NODE-ID", "Make the token that a node gives to `hexrd join`; it is shown once", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			createToken := c.CreateToken
			if replace {
				createToken = c.ReplaceToken
			}
			t, err := createToken(ctx, args[0], ttl)
			if err != nil {
				return err
			}
			if t.GetNeedsReplace() {
				create.PrintErrf("%s is or was a member: this token will not admit an empty disk in its place, that takes --replace\n", args[0])
			}
			return o.one(t, "%s", t.GetToken())
		})
	create.Flags().Var(durationFlag{&ttl}, "ttl", "how long it may be used, at most 24h")
	create.Flags().BoolVar(&replace, "replace", false, "the node takes the place of the member of this ID, whose disk is lost")
	cmd.AddCommand(create,
		clientCommand("list", "List join tokens, without their secret", cobra.NoArgs,
			func(ctx context.Context, o output, c *client.Client, _ []string) error {
				tokens, err := c.ListTokens(ctx)
				if err != nil {
					return err
				}
				t := o.table("ID\tNODE\tCREATED\tEXPIRES\tUSED\tREPLACE")
				for _, k := range tokens {
					t.row(k, k.GetId(), k.GetNodeId(), when(k.GetCreatedAt()), when(k.GetExpiresAt()), k.GetUsed(), k.GetReplace())
				}
				return t.end()
			}),
		clientCommand("revoke ID", "Make a join token useless", cobra.ExactArgs(1),
			func(ctx context.Context, _ output, c *client.Client, args []string) error {
				return c.RevokeToken(ctx, args[0])
			}),
	)
	return cmd
}
