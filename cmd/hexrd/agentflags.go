package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// --as chooses an identity in the dev cluster, and --agent names an agent's scope in any cluster. Users mix them up.

// acceptAgentForAs makes --agent another spelling of --as, for a command in which it can mean nothing else.
func acceptAgentForAs(cmd *cobra.Command) {
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "agent" {
			return "as"
		}
		return pflag.NormalizedName(name)
	})
}

// addAsFlags gives --as to the commands on a project's secrets. They then work as they do in that agent's directory.
func addAsFlags(cmd *cobra.Command) {
	if cmd.Annotations[projectKey] != "" && cmd.Flags().Lookup("scope") != nil {
		cmd.Flags().String("as", "", "use this agent of the dev cluster instead of the directory's: TENANT/AGENT")
		if cmd.Flags().Lookup("agent") == nil {
			acceptAgentForAs(cmd)
		}
	}
	for _, sub := range cmd.Commands() {
		addAsFlags(sub)
	}
}

// chooseAgent fills in the agent that a command names, and how it would name one.
func chooseAgent(cmd *cobra.Command, cfg *caller.Config) error {
	hasScope, hasAs := cmd.Flags().Lookup("scope") != nil, cmd.Flags().Lookup("as") != nil
	switch {
	case hasScope && hasAs:
		cfg.As, cfg.WithAgent = cmd.Flag("as").Value.String(), commandLine(cmd)+" --as"
	case hasScope:
		cfg.WithAgent = commandLine(cmd) + " --agent"
	case hasAs: // it starts a program, whose arguments may hold values
		cfg.WithAgent = "--as"
	}
	if cfg.As != "" && !caller.IsAgent(cfg.As) {
		return exit.Usagef("name the agent as TENANT/AGENT. For one of its roles, add --scope ROLE")
	}
	return nil
}
