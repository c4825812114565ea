package main

import (
	"net/http"

	"github.com/spf13/cobra"
)

func newLeaveCommand() *cobra.Command {
	return besideNode(&cobra.Command{
		Use:   "leave",
		Short: "Take the node of this machine out of its cluster, for good",
		Long: `Take the node that runs on this machine out of its cluster, for good.

The departure is recorded in the audit, leadership moves on, and raft
forgets the node; its process ends then. Its ID never gets the keyring again: a
machine that comes back does so with an empty directory, and a new node ID or a token of
` + "`hexrd token create NODE-ID --replace`" + `.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := askAdmin(cmd, http.MethodPost, "/leave", nil, nil); err != nil {
				return err
			}
			cmd.PrintErrln("the node has left: `hexrd status` shows how many failures the others can bear")
			return nil
		},
	})
}
