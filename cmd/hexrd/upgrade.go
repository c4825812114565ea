package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func newUpgradeCommand() *cobra.Command {
	finish := clientCommand("finish", "Raise the cluster's feature level once all nodes run the new version", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			r, err := c.FinishUpgrade(ctx)
			switch {
			case err != nil:
				return err
			case r.GetLevel() == r.GetPreviousLevel():
				return o.one(r, "nothing to do: the cluster is already at feature level %d", r.GetLevel())
			}
			return o.one(r, "raised the feature level from %d to %d", r.GetPreviousLevel(), r.GetLevel())
		})
	finish.Long = `Raise the cluster's feature level to the highest one that its nodes support. This enables
the features of the new version, and can't be undone: older versions no longer start on the
cluster's data or restore its new backups.

The exit code is 9 while a member runs an older version than the others, or does not answer.`
	cmd := &cobra.Command{
		Use: "upgrade", Short: "Finish a rolling upgrade",
		Long: `To upgrade a cluster, restart one node at a time with the new binary, then run
"hexrd upgrade finish". Until then, every node can go back to the old binary.
"hexrd status" shows the cluster's feature level, and the highest one that each node supports.`,
	}
	cmd.AddCommand(finish)
	return cmd
}

// describeLevel shows the cluster's feature level, and the next step of an unfinished upgrade. m is nil if the caller may not
// list the members.
func describeLevel(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) string {
	level := max(s.GetLevel(), m.GetLevel())
	lowest, highest := s.GetMaxLevel(), s.GetMaxLevel()
	for _, n := range m.GetMembers() {
		lowest, highest = min(lowest, n.GetMaxLevel()), max(highest, n.GetMaxLevel())
	}
	switch {
	case m == nil || highest <= level:
		return fmt.Sprint(level)
	case lowest < highest:
		return fmt.Sprintf("%d; some nodes support %d: once all do, run `hexrd upgrade finish`", level, highest)
	}
	return fmt.Sprintf("%d; all nodes support %d: run `hexrd upgrade finish`", level, highest)
}
