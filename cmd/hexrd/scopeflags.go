package main

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

var scopeFlags = []string{"scope", "agent", "tenant"}

func namesScope(cmd *cobra.Command) bool { return slices.ContainsFunc(scopeFlags, cmd.Flags().Changed) }

// addScopeFlags adds --scope, and its short forms for provisioners and operators: --agent TENANT/AGENT and --tenant
// TENANT.
func addScopeFlags(cmd *cobra.Command) {
	cmd.Flags().String("scope", "", "scope to use: one of the agent's roles, or a full scope")
	cmd.Flags().String("agent", "", "use this agent's scope: TENANT/AGENT")
	cmd.Flags().String("tenant", "", "use this tenant's shared scope")
	cmd.MarkFlagsMutuallyExclusive(scopeFlags...)
}

// scopeOf returns the scope that the scope flags name. Their names start with prefix, which is "to-" for a copy's destination.
func scopeOf(ctx context.Context, cmd *cobra.Command, c *client.Client, prefix string) (string, error) {
	get := func(name string) string { return cmd.Flag(prefix + name).Value.String() }
	short := get("tenant")
	if strings.Contains(short, "/") {
		return "", exit.Usagef("--%stenant takes only a tenant name; use --%[1]sagent for TENANT/AGENT", prefix)
	}
	if a := get("agent"); a != "" {
		if strings.Count(a, "/") != 1 {
			return "", exit.Usagef("--%sagent: use TENANT/AGENT", prefix)
		}
		short = a
	}
	scope, project := get("scope"), projectOf(cmd)
	switch {
	case short != "":
		return caller.FullScope(ctx, c, short+"/*")
	case project == "" || strings.Contains(scope, "/"):
		return scope, nil
	}
	if who, err := c.WhoAmI(ctx); err != nil || who.GetClass() == "agent" {
		return scope, err
	}
	return caller.FullScope(ctx, c, project+"/"+cmp.Or(scope, "*")) // the project's provisioner has no default scope
}
