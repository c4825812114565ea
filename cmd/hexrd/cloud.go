package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// cloudFlags lists each provider's flags for `hexrd cloud put`, and the role setting that each flag sets. A provider's
// first flag selects that provider.
var cloudFlags = []struct {
	provider string
	flags    [][3]string // flag, setting, help
}{
	{"aws", [][3]string{
		{"role", "role_arn", "aws: ARN of the role"},
		{"region", "region", "aws: region, such as eu-west-1"},
		{"session-seconds", "session_seconds", "aws: session duration in seconds, 900 to 43200 (default 1200)"},
	}},
	{"gcp", [][3]string{
		{"gcp-provider", "", "gcp: projects/NUMBER/locations/global/workloadIdentityPools/POOL/providers/PROVIDER"},
		{"project", "project", "gcp: project that clients use"},
	}},
	{"azure", [][3]string{
		{"azure-tenant", "tenant_id", "azure: ID of the tenant (directory)"},
		{"client-id", "client_id", "azure: ID of the application or managed identity"},
	}},
	{"openai", [][3]string{
		{"identity-provider", "identity_provider_id", "openai: ID of the workload identity provider"},
	}},
	{"anthropic", [][3]string{
		{"federation-rule", "federation_rule_id", "anthropic: ID of the federation rule (fdrl_...)"},
		{"organization", "organization_id", "anthropic: ID of the organization"},
		{"workspace", "workspace_id", "anthropic: ID of the workspace (wrkspc_...), if the rule covers several"},
	}},
}

// serviceAccount maps each provider to the role setting that --service-account sets.
var serviceAccount = map[string]string{"gcp": "service_account", "openai": "service_account_id", "anthropic": "service_account_id"}

func newCloudCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "cloud", Short: "Give agents short-lived tokens for cloud roles instead of keys"}
	cmd.AddCommand(needs(caller.Provisioner, changes(newCloudPutCommand())), needs(caller.Agent, newCloudTokenCommand()))
	return cmd
}

func newCloudPutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "put PATH", Short: "Store a cloud role that agents can get tokens for", Args: onePath,
		Long: `Store a cloud role. Requires a provisioner's SVID. Agents that can read the path get tokens
for the role, which the cloud accepts instead of a key. A role contains nothing secret:

  hexrd cloud put cloud/aws --role arn:aws:iam::123456789012:role/reports --region eu-west-1 \
      --agent acme-corp/reporter
  hexrd cloud put cloud/gcp --gcp-provider projects/123/locations/global/workloadIdentityPools/agents/providers/hexrd \
      --service-account reporter@acme.iam.gserviceaccount.com --agent acme-corp/reporter
  hexrd cloud put cloud/azure --azure-tenant ID --client-id ID --agent acme-corp/reporter
  hexrd cloud put api-keys/openai --identity-provider ID --service-account ID --tenant acme-corp
  hexrd cloud put api-keys/anthropic --federation-rule fdrl_... --organization ID --service-account svac_... \
      --tenant acme-corp

If the role replaces a hidden key, only brokers get its tokens; agents do not.
The cloud must trust the cluster's issuer: "hexrd issuer --help" explains how to publish its keys.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			role, err := roleOf(cmd)
			if err != nil {
				return err
			}
			return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
				o := outputOf(cmd)
				resp, err := c.Put(ctx, args[0], nil, client.PutOptions{Scope: scope, Role: role})
				if err != nil {
					return err
				}
				return showPut(o, resp)
			})
		},
	}
	addScopeFlags(cmd)
	for _, p := range cloudFlags {
		for _, f := range p.flags {
			cmd.Flags().String(f[0], "", f[2])
		}
	}
	cmd.Flags().String("service-account", "", "gcp: service account to impersonate; openai, anthropic: ID of the account that the token is for")
	cmd.Flags().String("audience", "", "audience of the tokens (default: the role's ARN for aws, otherwise the provider's documented value)")
	cmd.MarkFlagsMutuallyExclusive("audience", "gcp-provider") // the provider is the audience
	return cmd
}

// roleOf reads the role from the flags. The node validates its settings.
func roleOf(cmd *cobra.Command) (*hexrv1.CloudRole, error) {
	flag := func(name string) string { return cmd.Flag(name).Value.String() }
	role := &hexrv1.CloudRole{Audience: flag("audience"), Settings: map[string]string{}}
	var choices, chosen []string
	for _, p := range cloudFlags {
		first := "--" + p.flags[0][0]
		choices = append(choices, first)
		if flag(p.flags[0][0]) != "" {
			role.Provider, chosen = p.provider, append(chosen, first)
		}
	}
	switch len(chosen) {
	case 0:
		return nil, exit.WrongUsage(errors.New("specify the role with one of " + strings.Join(choices, ", ")))
	case 1:
	default:
		return nil, exit.WrongUsage(errors.New(strings.Join(chosen, " and ") + ": a role belongs to only one provider"))
	}
	for _, p := range cloudFlags {
		for _, f := range p.flags {
			value := flag(f[0])
			switch {
			case value == "":
			case p.provider != role.Provider:
				return nil, exit.Usagef("--%s requires --%s", f[0], p.flags[0][0])
			case f[1] == "":
				role.Audience = "//iam.googleapis.com/" + value
			default:
				role.Settings[f[1]] = value
			}
		}
	}
	if account := flag("service-account"); account != "" {
		setting := serviceAccount[role.Provider]
		if setting == "" {
			return nil, exit.Usagef("--service-account does not apply to %s", role.Provider)
		}
		role.Settings[setting] = account
	}
	return role, nil
}

func newCloudTokenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "token PATH", Short: "Print a token for a cloud role, valid for 15 minutes", Args: onePath,
		Long: `Print a token for a cloud role. Requires an agent's SVID. Anyone who holds the token can assume
the role, so keep it out of logs and command lines. "hexrd run --cloud" gives a program a token
and renews it automatically.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				o := outputOf(cmd)
				token, err := c.IssueToken(ctx, args[0], cmd.Flag("scope").Value.String())
				if err != nil {
					return err
				}
				return o.one(map[string]any{"token": token.Token.Text(), "expires_at": token.ExpiresAt, "role": hexrv1.ToJSON(token.Role)}, "%s", token.Token.Text())
			})
		},
	}
	cmd.Flags().String("scope", "", "scope to use: one of the agent's roles, or a full scope")
	return cmd
}

// cloudRoleLine shows people which tokens agents get.
func cloudRoleLine(role *hexrv1.CloudRole) string {
	if role == nil {
		return ""
	}
	return fmt.Sprintf("\nrole     %s for %s, settings %s", role.GetProvider(), role.GetAudience(), pairsText(role.GetSettings()))
}
