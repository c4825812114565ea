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
		Short: "Put every variable of a .env file as a secret",
		Long: `Put every variable of a .env file that has a value as a secret that agents can read. One that was brokered
before stays so, and its line names the hosts. On your own machine use
"hexrd run --import FILE -- true" instead: it also hides the keys of known services behind a broker.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !isConfigured(cmd) {
				return usageError(fmt.Errorf("no cluster is named. On your own machine use `hexrd run --import %s -- true`, which also hides the keys of known services. "+
					"For another cluster set %s and %s", args[0], client.AddrEnv, client.SocketEnv))
			}
			values, err := dotenv.Read(args[0])
			if err != nil {
				return usageError(fmt.Errorf("%w. Nothing was imported", err))
			}
			names := slices.Sorted(maps.Keys(values))
			for _, name := range names {
				if strings.Contains(values[name], hexrv1.PlaceholderMark) {
					return usageError(fmt.Errorf("%s holds a placeholder of `hexrd run`, not a key: take the line out. Nothing was imported", name))
				}
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				scope, err := scopeOf(ctx, cmd, c)
				if err != nil {
					return err
				}
				for _, name := range names {
					if values[name] == "" { // a template's blank line must not replace a key
						cmd.PrintErrf("hexrd: %s is left out, since the file has no value for it\n", name)
						continue
					}
					if dryRun {
						if err := outputOf(cmd).one(map[string]any{"path": prefix + name, "dry_run": true}, "%s: would be put", prefix+name); err != nil {
							return err
						}
						continue
					}
					resp, err := c.Put(ctx, prefix+name, []byte(values[name]), client.PutOptions{Scope: scope})
					if err != nil {
						return fmt.Errorf("%s: %w; the variables before it in the alphabet were imported", prefix+name, err)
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
	cmd.Flags().StringVar(&prefix, "prefix", "", "put before each name, e.g. prod/")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list the paths that would be put, and change nothing")
	return cmd
}
