package main

import (
	"errors"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/internal/unsealkind"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
)

func newUnsealCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unseal",
		Short: "Manage the unsealers that decrypt this node's keys at startup",
		Long: `Manage the unsealers that decrypt this node's keys at startup. Any one of them is enough:

` + unsealkind.Choices + `

A key file must be outside the data directory. The node creates it if it is missing.

Each node has its own unsealers, and there is no default. A new node gets them from ` + "`hexrd start --unseal`" + `,
and remembers them. These commands change them on a running node, through its admin socket. Run them on
the node's machine, as its user.`,
	}
	cmd.AddCommand(
		unsealChange("add UNSEALER...", "Add unsealers to this node", "/unseal/add"),
		unsealChange("remove UNSEALER...", "Remove unsealers from this node, and re-encrypt its keys", "/unseal/remove"),
		&cobra.Command{Use: "list", Short: "List this node's unsealers", Args: cobra.NoArgs, RunE: unsealList},
		&cobra.Command{Use: "test", Short: "Test each of this node's unsealers; exit code 1 if one fails", Args: cobra.NoArgs, RunE: unsealTest},
	)
	for _, sub := range cmd.Commands() {
		besideNode(sub)
	}
	return cmd
}

func unsealChange(use, short, path string) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := askAdmin(cmd, http.MethodPost, path, server.UnsealRequest{Unsealers: args}, nil); err != nil {
				return err
			}
			cmd.PrintErrln("done. The node's unsealers are now:")
			return unsealList(cmd, nil)
		},
	}
}

func unsealList(cmd *cobra.Command, _ []string) error {
	o := outputOf(cmd)
	var names []string
	if err := askAdmin(cmd, http.MethodGet, "/unseal", nil, &names); err != nil {
		return err
	}
	for _, name := range names {
		if err := o.one(map[string]string{"unsealer": name}, "%s", name); err != nil {
			return err
		}
	}
	return nil
}

func unsealTest(cmd *cobra.Command, _ []string) error {
	o := outputOf(cmd)
	var tested []keyring.Tested
	if err := askAdmin(cmd, http.MethodPost, "/unseal/test", nil, &tested); err != nil {
		return err
	}
	failed := false
	for _, t := range tested {
		failed = failed || t.Failed
		if err := o.one(t, "%s", t.Result); err != nil {
			return err
		}
	}
	if failed {
		return errors.New("at least one unsealer failed. Keep the node running, and either repair that unsealer or replace it with `hexrd unseal add` and `hexrd unseal remove`")
	}
	return nil
}
