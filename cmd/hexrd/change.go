package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func newDeleteCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = scopedCommand("delete PATH", "Delete a secret; it can be undeleted for a limited time", onePath,
		func(ctx context.Context, o output, c *client.Client, scope string, args []string) error {
			resp, err := c.Delete(ctx, args[0], scope)
			if err != nil {
				return err
			}
			defer warnOfCovered(ctx, cmd, c, resp.GetPath(), resp.GetScope())
			defer warnOfSurvivors(ctx, cmd, c, resp.GetPath(), scope)
			undelete := "hexrd undelete " + resp.GetPath() + repeatFlags(cmd, "as")
			if shortScope(resp.GetScope()) == projectOf(cmd) {
				return o.one(resp, "%s: deleted; to restore it, run `%s`", resp.GetPath(), undelete)
			}
			if scope != "" {
				undelete += " --scope '" + scope + "'"
			}
			return o.one(resp, "%s: deleted; to restore it, run `%s` as the same identity", resp.GetPath(), undelete)
		})
	return cmd
}

func newUndeleteCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = scopedCommand("undelete PATH", "Restore a deleted secret", onePath,
		func(ctx context.Context, o output, c *client.Client, scope string, args []string) error {
			resp, err := recorderOf(cmd).Undelete(ctx, c, args[0], scope)
			if err != nil {
				return err
			}
			return o.one(resp, "%s: version %d restored", resp.GetPath(), resp.GetVersion())
		})
	return cmd
}

func newDestroyCommand() *cobra.Command {
	var version uint64
	var all bool
	cmd := scopedCommand("destroy PATH", "Permanently destroy one version of a secret, or all", onePath,
		func(ctx context.Context, o output, c *client.Client, scope string, args []string) error {
			if all == (version != 0) {
				return exit.Usagef("specify --version N or --all")
			}
			resp, err := c.Destroy(ctx, args[0], scope, version)
			if err != nil {
				return err
			}
			if all {
				return o.one(resp, "%s: destroyed", resp.GetPath())
			}
			return o.one(resp, "%s: version %d destroyed", resp.GetPath(), version)
		})
	cmd.Flags().Uint64Var(&version, "version", 0, "the version to destroy")
	cmd.Flags().BoolVar(&all, "all", false, "destroy all versions")
	return cmd
}
