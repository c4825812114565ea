package main

import (
	"net/http"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func newLeaveCommand() *cobra.Command {
	return besideNode(&cobra.Command{
		Use:   "leave",
		Short: "Permanently remove this machine's node from its cluster",
		Long: `Permanently remove the node running on this machine from its cluster.

The cluster records the removal in the audit log, transfers leadership if needed, and
removes the node from Raft. The node's process then exits, and its ID no longer receives
the keyring. To rejoin, the machine needs an empty data directory, and either a new node ID
or a token from ` + "`hexrd token create NODE-ID --replace`" + `.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var cluster struct {
				Node    string
				Members *hexrv1.MembersResponse
			}
			if askAdmin(cmd, http.MethodGet, "/members", nil, &cluster) == nil { // only for the warnings
				warnOfRisks(cmd, cluster.Node, cluster.Members)
			}
			if err := askAdmin(cmd, http.MethodPost, "/leave", nil, nil); err != nil {
				return err
			}
			cmd.PrintErrln("the node has left: `hexrd status` shows how many failures the cluster can now tolerate")
			return nil
		},
	})
}
