package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// besideNode gives a command the flags, environment variables and config file of `hexrd start`, so that it finds this
// machine's node. Its help shows only the flags that locate the node, and those in alsoShown.
func besideNode(cmd *cobra.Command, alsoShown ...string) *cobra.Command {
	shown := append([]string{"config", "data-dir", "admin-socket"}, alsoShown...)
	var node pflag.FlagSet
	addNodeFlags(&node)
	node.VisitAll(func(f *pflag.Flag) { f.Hidden = !slices.Contains(shown, f.Name) })
	cmd.Flags().AddFlagSet(&node)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return fillNodeFlags(cmd) }
	return cmd
}

func adminSocket(cmd *cobra.Command) string {
	return cmp.Or(cmd.Flag("admin-socket").Value.String(), filepath.Join(cmd.Flag("data-dir").Value.String(), "admin.sock"))
}

// askAdmin sends a request to the admin socket of this machine's node. in and out are JSON, or nil.
func askAdmin(cmd *cobra.Command, method, path string, in, out any) error {
	socket := adminSocket(cmd)
	err := unixsocket.Call(cmd.Context(), socket, method, path, in, out)
	if errors.Is(err, unixsocket.ErrNoAnswer) {
		return fmt.Errorf("cannot reach the node's admin socket %s; check that the node is running, and run this on its machine, as its user, with its --config or --data-dir: %w", socket, err)
	}
	return err
}
