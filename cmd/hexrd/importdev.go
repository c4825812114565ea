package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/internal/dev"
)

// importFromDev copies an agent of the dev cluster into the cluster of a context.
func importFromDev(cmd *cobra.Command, agent string, flags importFlags) error {
	if err := checkImportFromDev(cmd, agent); err != nil {
		return err
	}
	return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
		flags.Scope = scope
		all, err := planCopy(ctx, cmd, c, agent, flags.Config)
		if err != nil {
			return err
		}
		listing := ""
		for _, s := range slices.Backward(all.Scopes) {
			if err := showPlan(cmd, s.Plan, importFlags{from: flags.from, skipInvalid: flags.skipInvalid}); err != nil {
				return err
			}
			listing += s.Listing()
		}
		if listing == "" {
			cmd.PrintErrln("hexrd: there is nothing new to import. Only --replace replaces secrets that exist")
			return nil
		}
		if cmd.PrintErr(listing, describeCopy(cmd, all)); flags.dryRun {
			cmd.PrintErrln("hexrd: this is a dry run, so nothing was imported")
			return nil
		}
		if !confirmUnlessInterrupted(ctx, cmd) {
			return errors.New("nothing was imported")
		}
		if err := all.ReadKeys(ctx); err != nil {
			return fmt.Errorf("%w. Nothing was imported", err)
		}
		for _, s := range all.Scopes {
			if len(s.Pending()) > 0 && err == nil {
				err = writePlan(ctx, cmd, c, s.Plan)
			}
		}
		return err
	})
}

// checkImportFromDev makes the refusals that need neither cluster.
func checkImportFromDev(cmd *cobra.Command, agent string) error {
	if err := refuseInRun(); err != nil {
		return err
	}
	overrides := repeatFlags(cmd, "addr", "bundle", "socket", "cert", "key")
	switch changes := repeatFlags(cmd, "prefix", "split", "map-names", "hide", "proxy", "allow-host"); {
	case !isAttended(cmd):
		return exit.Usagef("only a person at a terminal can copy hidden keys to another cluster")
	case contextName(cmd) == "" || overrides != "":
		return exit.Usagef("--from dev sends keys only to a saved context, so name the cluster and your identity only with --context. " +
			"To save one, use `hexrd login` or `hexrd context add`")
	case changes != "":
		return exit.Usagef("--from dev copies secrets as they are: remove%s", changes)
	case !caller.IsAgent(agent):
		return exit.Usagef("--from dev takes an agent of the dev cluster, such as dev/shop. `hexrd project list` shows them")
	case !cmd.Flags().Changed("agent"):
		return exit.Usagef("--from dev copies one agent to another: name the destination with --agent TENANT/AGENT")
	case !dev.HasCluster(caller.DevDir()):
		return fmt.Errorf("%w: this machine has no dev cluster", client.ErrNotFound)
	}
	return nil
}

func planCopy(ctx context.Context, cmd *cobra.Command, c *client.Client, agent string, cfg importer.Config) (*importer.Copy, error) {
	who, err := calls.WhoAmI(ctx, c)
	if err != nil {
		return nil, err
	}
	if tenant := hexrv1.SplitID(cfg.Scope).Tenant; !strings.HasPrefix(hexrv1.SplitID(who.GetTakenFor()).Path, "/hexr/provisioner/"+tenant+"/") {
		return nil, fmt.Errorf("%w: only a provisioner of the tenant %s can store hidden keys there, and you are %s. Nothing was imported",
			client.ErrDenied, hexrv1.Printable(tenant), who.GetTakenFor())
	}
	w, err := caller.LoadWorkplace()
	if err == nil {
		_, err = devConfig(cmd).FindOrStart(ctx, caller.DevDir())
	}
	if err != nil {
		return nil, err
	}
	all, err := importer.Laptop{DevDir: caller.DevDir(), Agent: agent, Project: w.ProjectOf(agent)}.PlanCopy(ctx, c, cfg)
	if err == nil && all.IsEmpty() {
		err = fmt.Errorf("%w: the dev cluster has nothing for %s. `hexrd project list` shows its agents", client.ErrNotFound, agent)
	}
	return all, err
}

// describeCopy names the source and the destination.
func describeCopy(cmd *cobra.Command, all *importer.Copy) string {
	source := all.Agent
	if files := all.Project.Rewritten; len(files) > 0 {
		source += ", with " + strings.Join(files, " and ") + " in " + all.Project.Path()
	}
	cfg, _ := clientConfig(cmd) // the command has dialed with it
	return fmt.Sprintf("From: %s\nTo:   %s in the context %s, at %s\n", hexrv1.Printable(source), cmd.Flag("agent").Value,
		contextName(cmd), hexrv1.Printable(strings.Join(cfg.Addrs, ", ")))
}

// confirmUnlessInterrupted is for a command whose context catches Ctrl-C.
func confirmUnlessInterrupted(ctx context.Context, cmd *cobra.Command) bool {
	answer := make(chan bool, 1)
	go func() { answer <- confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "continue") }()
	select {
	case yes := <-answer:
		return yes
	case <-ctx.Done():
		return false
	}
}
