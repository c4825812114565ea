package main

import (
	"errors"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
)

const defaultUnsealer = "file:/etc/hexrd/wrapper.key"

func newUnsealCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unseal",
		Short: "What opens the keys of this machine's node when it starts",
		Long: `What opens the keys of this machine's node when it starts. Any one of them is enough:

  file:/PATH           a key file, outside the data directory; made if there is none
  tpm:                 this machine's TPM 2.0
  awskms:ARN           a key of AWS KMS
  gcpkms:NAME          a key of Google Cloud KMS, by its resource name
  azurekeyvault:URL    a key of an Azure Key Vault

Each node has its own. A new node takes them from ` + "`hexrd start --unseal`" + `. These commands
change them while it runs, over its admin socket: run them on its machine, as its user.`,
	}
	cmd.AddCommand(
		unsealChange("add UNSEALER...", "Let more open this node", "/unseal/add"),
		unsealChange("remove UNSEALER...", "Take away what opens this node, and seal its keys anew", "/unseal/remove"),
		&cobra.Command{Use: "list", Short: "Show what opens this node", Args: cobra.NoArgs, RunE: unsealList},
		&cobra.Command{Use: "test", Short: "Have each open this node's key now; exit code 1 if one can't", Args: cobra.NoArgs, RunE: unsealTest},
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
		return errors.New("not all of them open this node: keep it running, and repair what does not, or `hexrd unseal add` another and remove the broken one")
	}
	return nil
}
