package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
)

func newTokenCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Manage join tokens for new nodes"}
	ttl := time.Hour
	var replace bool
	var create *cobra.Command
	create = clientCommand("create NODE-ID", "Create a token for `hexrd join`; it is shown only once", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			createToken := c.CreateToken
			if replace {
				createToken = c.ReplaceToken
			}
			t, err := createToken(ctx, args[0], ttl)
			if err != nil {
				return err
			}
			if replace {
				warnBeforeLosing(ctx, create, c, args[0])
			}
			if t.GetNeedsReplace() {
				create.PrintErrf("%s is or was a member: to rejoin it with an empty disk, create the token with --replace\n", args[0])
			}
			return o.one(t, "%s", t.GetToken())
		})
	create.Flags().Var(durationFlag{&ttl}, "ttl", "lifetime of the token, at most 24h")
	create.Flags().BoolVar(&replace, "replace", false, "let the node replace the member with this ID, whose disk is lost")
	cmd.AddCommand(create,
		clientCommand("list", "List join tokens, without their secrets", cobra.NoArgs,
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
		clientCommand("revoke ID", "Revoke a join token", cobra.ExactArgs(1),
			func(ctx context.Context, _ output, c *client.Client, args []string) error {
				return c.RevokeToken(ctx, args[0])
			}),
	)
	return cmd
}
