package main

import (
	"slices"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/caller"
	"github.com/hexrdev/hexrd/internal/dev"
)

func newProjectCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "project", Short: "Manage which directory uses which agent of the dev cluster",
		Long: `A project is a directory with an agent of the dev cluster. "hexrd run --import" creates one.
These commands never change a secret.`,
	}
	list := &cobra.Command{
		Use: "list", Short: "List the projects", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return listProjects(cmd, caller.DevDir()) },
	}
	cmd.AddCommand(list, newProjectLinkCommand(), newProjectForgetCommand())
	return cmd
}

func listProjects(cmd *cobra.Command, devDir string) error {
	projects, err := dev.LoadProjects(devDir)
	if err != nil {
		return err
	}
	if len(projects) == 0 {
		cmd.PrintErrln("hexrd: no projects. `hexrd run --import .env -- true` creates one")
		return nil
	}
	t := outputOf(cmd).table("AGENT\tPROXY\tDIRECTORY")
	for _, p := range projects {
		proxy, dir, missing := "no", p.Dir, p.IsMissing()
		if p.Proxy {
			proxy = "yes"
		}
		row := map[string]any{"agent": p.Agent, "dir": p.Dir, "proxy": p.Proxy, "missing": missing}
		if p.Sandbox != nil {
			proxy, row["sandbox"] = "sandbox", p.Sandbox
		}
		if missing {
			dir += " (missing)"
		}
		t.row(row, p.Agent, proxy, dir)
	}
	err = t.end()
	if slices.ContainsFunc(projects, dev.Project.IsMissing) {
		cmd.PrintErrln("hexrd: if a project has moved, run `hexrd project link AGENT` in its new directory. `hexrd project forget DIRECTORY` removes the old entry")
	}
	return err
}

func newProjectLinkCommand() *cobra.Command {
	var proxy bool
	cmd := &cobra.Command{
		Use: "link TENANT/AGENT", Short: "Use an existing agent's secrets in this directory", Args: cobra.ExactArgs(1),
		Long: `Make an existing agent the default of this directory, such as a moved project or a second
worktree. The agent's other directories keep working.`,
		Example: "  hexrd project link dev/shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			var chosen *bool
			if cmd.Flags().Changed("proxy") {
				chosen = &proxy
			}
			p, err := caller.Link(cmd.Context(), devConfig(cmd), args[0], chosen)
			if err != nil {
				return err
			}
			return outputOf(cmd).one(p, "%s now uses %s", hexrv1.Printable(p.Dir), p.Choices())
		},
	}
	cmd.Flags().BoolVar(&proxy, "proxy", false, "run programs here with --proxy (default: as in the agent's project)")
	return cmd
}

func newProjectForgetCommand() *cobra.Command {
	return &cobra.Command{
		Use: "forget [DIRECTORY | TENANT/AGENT]", Short: "Forget a project and keep its secrets", Args: cobra.MaximumNArgs(1),
		Long: `Forget the agents of a directory, by default this one, or an agent in all its directories.
The secrets are kept, and "hexrd project link" connects them again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			which := "."
			if len(args) > 0 {
				which = args[0]
			}
			forgotten, err := caller.Forget(cmd.Context(), devConfig(cmd), which)
			for _, p := range forgotten {
				if err == nil {
					err = outputOf(cmd).one(p, "forgot %s for %s; its secrets are kept", p.Agent, hexrv1.Printable(p.Dir))
				}
			}
			return err
		},
	}
}
