package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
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

// askToHide refuses an import that would store known keys readable. hexrd cannot choose, because the cluster may have no broker.
func askToHide(cmd *cobra.Command, plan *importer.Plan) error {
	var paths []string
	for _, key := range plan.ReadableKeys {
		paths = append(paths, key.Name)
	}
	hide := "run `" + commandLine(cmd) + " --hide`"
	if cmd.Flags().Changed("from") || cmd.Flags().Changed("prefix") { // --hide does not support those
		first := plan.ReadableKeys[0]
		flags, _ := hidingFlags(first, visibility.KnownService(first))
		hide = "first store each as in `hexrd put " + shell.Word(first.Name) + flags + repeatFlags(cmd, scopeFlags...) + callerFlags(cmd) + "`"
	}
	if plan.HasKeyInField {
		hide += ", and then import with --split"
	}
	return exit.Usagef("every agent in this scope could read %s, so nothing was imported. To hide such keys behind a broker, %s. "+
		"To let agents read them, run `%s --hide=false`", notice.ShortList(paths), hide, commandLine(cmd))
}
