package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func newBlockCommand() *cobra.Command {
	cmd := clientCommand("block SUBJECT", "Deny all calls from a SPIFFE ID, agent/TENANT/AGENT or agent/TENANT", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			if err := c.Block(ctx, args[0]); err != nil {
				return err
			}
			note := ""
			if !o.json && madeNoCall(ctx, c, args[0]) {
				note = ", but it made no call in the last 24 hours: check the name. (A broker's calls count as calls of its agents.)"
			}
			return o.one(map[string]string{"subject": args[0]}, "blocked %s%s", args[0], note)
		})
	cmd.AddCommand(clientCommand("list", "List blocked identities", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			subjects, err := c.Blocks(ctx)
			if err != nil {
				return err
			}
			for _, s := range subjects {
				if err := o.one(map[string]string{"subject": s}, "%s", s); err != nil {
					return err
				}
			}
			return nil
		}))
	return cmd
}

// madeNoCall reports whether the audit of the last 24 hours has no row of a subject. It returns false if the query
// fails or is slow.
func madeNoCall(ctx context.Context, c *client.Client, subject string) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for range c.AuditQuery(ctx, &hexrv1.QueryRequest{Caller: subject, Since: timestamppb.New(time.Now().Add(-24 * time.Hour)), PageSize: 1}) { //nolint:errcheck // after an error it is not known either
		return false
	}
	return true
}

func newUnblockCommand() *cobra.Command {
	return clientCommand("unblock SUBJECT", "Remove a block", cobra.ExactArgs(1),
		func(ctx context.Context, _ output, c *client.Client, args []string) error {
			return c.Unblock(ctx, args[0])
		})
}
