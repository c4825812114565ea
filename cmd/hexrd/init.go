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
	cmd := clientCommand("init", "Make a node the first of a new cluster, once", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			err := c.Init(ctx)
			next := "for each other node, run `hexrd token create NODE-ID` here and `hexrd join` there"
			if withoutToken && (err == nil || errors.Is(err, client.ErrConflict)) {
				_, err = c.SetSetting(ctx, "join_without_token", "true")
				next = "others join by themselves"
			}
			if err != nil {
				return err
			}
			_, _ = c.Settings(ctx) // waits until the node leads
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			return o.one(status, "%s has begun a cluster: %s", status.GetNode(), next)
		})
	cmd.Flags().BoolVar(&withoutToken, "join-without-token", false, "let every node join that has a node's SPIFFE ID; a cluster that is there already is no error then")
	call := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if addr := cmd.Flag("addr").Value.String(); addr == "" || strings.Contains(addr, ",") {
			return usageError(errors.New("--addr: name the one node that is to be the first"))
		}
		return call(cmd, args)
	}
	cmd.Long = `Make the node at --addr, which runs with an empty data directory, the first of a
new cluster. This works from any machine that has an operator's SVID, and is
needed once in a cluster's life: all other nodes use ` + "`hexrd join`" + `.

Exit code 5 says that there is a cluster already, on this node or on those of its
--join. While one of those does not answer, the exit code is 6: start it, and try again.`
	return cmd
}
