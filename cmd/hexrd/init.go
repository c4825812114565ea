package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
)

func newInitCommand() *cobra.Command {
	var withoutToken bool
	cmd := clientCommand("init", "Initialize a new cluster on its first node", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			err := c.Init(ctx)
			next := "for each other node, run `hexrd token create NODE-ID` here and `hexrd join` there"
			if withoutToken && (err == nil || errors.Is(err, client.ErrConflict)) {
				_, err = c.SetSetting(ctx, "join_without_token", "true")
				next = "other nodes join automatically"
			}
			if err != nil {
				return err
			}
			_, _ = c.Settings(ctx) // waits until the node leads
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			return o.one(status, "initialized a cluster on %s: %s", status.GetNode(), next)
		})
	cmd.Flags().BoolVar(&withoutToken, "join-without-token", false, "let any node with a node SPIFFE ID join without a token; also succeed if the cluster is already initialized")
	call := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if addr := cmd.Flag("addr").Value.String(); addr == "" || strings.Contains(addr, ",") {
			return usageError(errors.New("--addr: specify exactly one node to initialize"))
		}
		return call(cmd, args)
	}
	cmd.Long = `Initialize a new cluster on the node at --addr, which must be running with an empty data
directory. Run this once per cluster, from any machine that has an operator's SVID.
All other nodes use ` + "`hexrd join`" + `.

The exit code is 5 if this node, or a node in its --join list, already belongs to a cluster.
It is 6 if a node in that list is unreachable: start that node and try again.`
	return cmd
}
