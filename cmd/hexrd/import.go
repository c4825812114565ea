package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
)

func newImportCommand() *cobra.Command {
	var prefix string
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import the variables of a .env file as secrets",
		Long: `Store each non-empty variable of a .env file as a secret that agents can read. A secret that
is already brokered stays brokered, and the output lists its hosts. On your own machine, use
"hexrd run --import FILE -- true" instead: it also hides the keys of known services behind a broker.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !isConfigured(cmd) {
				return usageError(fmt.Errorf("no cluster is configured. On your own machine use `hexrd run --import %s -- true`, "+
					"which also hides the keys of known services; for another cluster set %s and %s", args[0], client.AddrEnv, client.SocketEnv))
			}
			values, err := dotenv.Read(args[0])
			if err != nil {
				return usageError(fmt.Errorf("%w. Nothing was imported", err))
			}
			names := slices.Sorted(maps.Keys(values))
			for _, name := range names {
				if strings.Contains(values[name], hexrv1.PlaceholderMark) {
					return usageError(fmt.Errorf("%s contains a `hexrd run` placeholder, not a key: remove that line. Nothing was imported", name))
				}
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				scope, err := scopeOf(ctx, cmd, c)
				if err != nil {
					return err
				}
				for _, name := range names {
					if values[name] == "" { // a template's blank line must not replace a key
						cmd.PrintErrf("hexrd: skipped %s: it has no value in the file\n", name)
						continue
					}
					if dryRun {
						if err := outputOf(cmd).one(map[string]any{"path": prefix + name, "dry_run": true}, "%s: would be stored", prefix+name); err != nil {
							return err
						}
						continue
					}
					resp, err := c.Put(ctx, prefix+name, []byte(values[name]), client.PutOptions{Scope: scope})
					if err != nil {
						return fmt.Errorf("%s: %w; the variables before it in alphabetical order were imported", prefix+name, err)
					}
					if err := showPut(outputOf(cmd), resp); err != nil {
						return err
					}
					suggestBroker(cmd, name, resp)
				}
				return nil
			})
		},
	}
	addScopeFlags(cmd)
	cmd.Flags().StringVar(&prefix, "prefix", "", "prefix for each path, such as prod/")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list the paths that would be written, and change nothing")
	return cmd
}
