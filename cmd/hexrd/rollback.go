package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func newRollbackCommand() *cobra.Command {
	var version, expected uint64
	var cmd *cobra.Command
	cmd = scopedCommand("rollback PATH", "Restore an earlier version of a secret", onePath,
		func(ctx context.Context, o output, c *client.Client, scope string, args []string) error {
			if version == 0 && cmd.Flags().Changed("version") {
				return exit.Usagef("--version: versions start at 1")
			}
			options := client.RollbackOptions{Scope: scope, Version: version}
			if cmd.Flags().Changed("expected-version") {
				options.Expected = &expected
			}
			resp, err := recorderOf(cmd).Rollback(ctx, c, args[0], options)
			if err != nil {
				return err
			}
			expiry := ""
			if resp.GetExpiresAt() != nil {
				expiry = "; it expires at " + when(resp.GetExpiresAt()) + ", so put or rotate the secret before then"
			}
			return o.one(resp, "%s: version %d restored as version %d%s", resp.GetPath(), resp.GetRestored(), resp.GetVersion(), expiry)
		})
	cmd.Long = `Copy an earlier version of a secret to a new version, without revealing it. This undoes a wrong
put, also of a hidden key. A second rollback undoes the first; to go further back, pick a
--version from "hexrd versions".

The copy keeps that version's labels, canary mark and expiry. A version that a rotation
replaced can be restored until its grace period ends.

A version returns with the binding and lead that it had, unless that binding allows more than
today's. OAuth grants can't be rolled back.`
	cmd.Example = `  hexrd rollback OPENAI_API_KEY
  hexrd rollback db/password --version 3 --agent acme/bot`
	cmd.Flags().Uint64Var(&version, "version", 0, "the version to restore (default: the one before the current version)")
	cmd.Flags().Uint64Var(&expected, "expected-version", 0, "fail unless this is the current version")
	return cmd
}
