package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// addScopeFlags adds --scope, and its short forms for provisioners and operators: --agent TENANT/AGENT and --tenant
// TENANT.
func addScopeFlags(cmd *cobra.Command) {
	cmd.Flags().String("scope", "", "a process of the agent, or a full scope")
	cmd.Flags().String("agent", "", "TENANT/AGENT: the agent's scope")
	cmd.Flags().String("tenant", "", "TENANT: the whole tenant's scope")
	cmd.MarkFlagsMutuallyExclusive("scope", "agent", "tenant")
}

func scopeOf(ctx context.Context, cmd *cobra.Command, c *client.Client) (string, error) {
	get := func(name string) string { return cmd.Flag(name).Value.String() }
	short := get("tenant")
	if strings.Contains(short, "/") {
		return "", usageError(errors.New("--tenant: name a tenant alone; TENANT/AGENT goes with --agent"))
	}
	if a := get("agent"); a != "" {
		if strings.Count(a, "/") != 1 {
			return "", usageError(errors.New("--agent: use TENANT/AGENT"))
		}
		short = a
	}
	if short == "" {
		return get("scope"), nil
	}
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return "", err
	}
	return "spiffe://" + hexrv1.SplitID(who.GetTakenFor()).TrustDomain + "/agent/" + short + "/*", nil
}
