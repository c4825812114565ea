package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/internal/shell"
)

// importHidden is `hexrd run --import` for a provisioner of any cluster.
func importHidden(cmd *cobra.Command, file string, flags importFlags) error {
	files, err := importer.ReadDotenv([]string{file}, flags.allowedHosts)
	if err != nil {
		return err
	}
	to := importer.Provisioning{Proxy: flags.proxy, Replace: flags.Replace, DryRun: flags.dryRun, Log: cmd.ErrOrStderr()}
	if !cmd.Flags().Changed("proxy") {
		to.Proxy, to.ProxyAssumed = devproject.ProxyOn, true
	}
	to.CallerFlags = callerFlags(cmd)
	to.ScopeFlags = repeatFlags(cmd, "agent", "tenant", "scope")
	return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
		to.Client, to.Scope, to.DevDir = c, scope, calledDevDir(cmd)
		plan, err := files.Provision(ctx, to)
		if err != nil || !outputOf(cmd).json { // people have the table
			return err
		}
		err = showPlan(cmd, plan, flags)
		for _, e := range plan.Entries {
			if e.Stored != nil {
				err = errors.Join(err, showPut(outputOf(cmd), e.Stored))
			}
		}
		return err
	})
}

// callerFlags returns the flags that give a recommended command this one's cluster and identity.
func callerFlags(cmd *cobra.Command) string {
	return repeatFlags(cmd, "context", "addr", "socket", "cert", "key", "bundle")
}

// repeatFlags returns those of the named flags that were given, for the end of a command that the user may paste.
func repeatFlags(cmd *cobra.Command, names ...string) (text string) {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			text += " --" + name + " " + shell.Word(cmd.Flag(name).Value.String())
		}
	}
	return text
}
