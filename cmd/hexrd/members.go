package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/health"
)

func newMembersCommand() *cobra.Command {
	cmd := clientCommand("members", "List the members, with the leader, replication lag and failure tolerance", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			m, err := c.Members(ctx)
			if err != nil {
				return err
			}
			if err := showMembers(o, m); err != nil || o.json {
				return err
			}
			_, err = fmt.Fprintf(o.w, "%s is the leader; voters: %s\n", cmp.Or(m.GetLeader(), "nobody"), margin(m))
			return err
		})
	cmd.AddCommand(
		clientCommand("remove NODE-ID", "Permanently remove a node from the cluster", cobra.ExactArgs(1),
			func(ctx context.Context, o output, c *client.Client, args []string) error {
				warnBeforeLosing(ctx, cmd, c, args[0])
				if err := c.RemoveMember(ctx, args[0]); err != nil {
					return err
				}
				return o.one(map[string]string{"removed": args[0]}, "%s is removed: `hexrd status` shows how many failures the cluster can now tolerate", args[0])
			}),
		clientCommand("transfer [NODE-ID]", "Transfer leadership to the given voter, or to the one that the leader ranks best", cobra.MaximumNArgs(1),
			func(ctx context.Context, o output, c *client.Client, args []string) error {
				to := ""
				if len(args) == 1 {
					to = args[0]
				}
				leader, err := c.TransferLeadership(ctx, to)
				if err != nil {
					return err
				}
				return o.one(map[string]string{"leader": leader}, "%s is the leader", leader)
			}),
	)
	return cmd
}

// warnBeforeLosing warns if a voter is about to be removed or replaced while another one is damaged. It never stops the command.
func warnBeforeLosing(ctx context.Context, cmd *cobra.Command, c *client.Client, voter string) {
	m, _ := c.Members(ctx) // the command's own call reports a cluster that is unreachable, or a caller that is denied
	warnOfRisks(cmd, voter, m)
}

func warnOfRisks(cmd *cobra.Command, voter string, m *hexrv1.MembersResponse) {
	for _, risk := range health.RisksWithout(voter, m) {
		cmd.PrintErrln("hexrd: warning: " + risk)
	}
}
