package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/fsm"
)

func newOpenCommand() *cobra.Command {
	cmd := clientCommand("open", "Let agents into a cluster that was restored or recovered", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			r, err := c.Open(ctx)
			switch {
			case err != nil:
				return err
			case r.GetAlreadyOpen():
				return o.one(r, "nothing to do: the cluster is already open")
			}
			return o.one(r, "opened: the cluster serves agents again")
		})
	cmd.Long = `Let agents into a cluster that was restored or recovered. Such a cluster has lost its newest
changes, so it refuses agents with the reason CLOSED until an operator runs this command.

First remove the operators and provisioners who are back. Then redo the lost blocks, removals
and deletions: docs/disaster-recovery.md shows how to find them. No command closes the cluster again.`
	return cmd
}

// closedAdvice ends the output of `restore` and `recover`.
const closedAdvice = "The cluster is closed to agents. Remove the operators and provisioners who are back, redo the lost blocks, " +
	"and then run `hexrd open` as an operator"

// levelNotice is the line that says that closing a cluster raises its feature level. It is empty if the level stays.
func levelNotice(level uint32) string {
	if level >= fsm.ClosedLevel {
		return ""
	}
	return fmt.Sprintf("This raises the feature level from %d to %d, so every node needs a version of hexrd that supports level %[2]d.\n",
		level, fsm.ClosedLevel)
}
