package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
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
		{"session-seconds", "session_seconds", "aws: how long a session lasts, 900 to 43200 (default 1200)"},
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
		{"workspace", "workspace_id", "anthropic: ID of the workspace (wrkspc_...), where the rule is for several"},
	}},
}

// serviceAccount maps each provider to the role setting that --service-account sets.
var serviceAccount = map[string]string{"gcp": "service_account", "openai": "service_account_id", "anthropic": "service_account_id"}

func newCloudCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "cloud", Short: "Cloud roles: agents get short-lived tokens in place of keys"}
	cmd.AddCommand(newCloudPutCommand(), newCloudTokenCommand())
	return cmd
}

func newCloudPutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "put PATH", Short: "Say which role agents get tokens for", Args: onePath,
		Long: `Put a cloud role, as a provisioner. Agents that may read the path get tokens for it,
which the cloud takes in place of a key. Nothing in it is secret:

  hexrd cloud put cloud/aws --role arn:aws:iam::123456789012:role/reports --region eu-west-1 \
      --agent acme-corp/reporter
  hexrd cloud put cloud/gcp --gcp-provider projects/123/locations/global/workloadIdentityPools/agents/providers/hexrd \
      --service-account reporter@acme.iam.gserviceaccount.com --agent acme-corp/reporter
  hexrd cloud put cloud/azure --azure-tenant ID --client-id ID --agent acme-corp/reporter
  hexrd cloud put api-keys/openai --identity-provider ID --service-account ID --tenant acme-corp
  hexrd cloud put api-keys/anthropic --federation-rule fdrl_... --organization ID --service-account svac_... \
      --tenant acme-corp

In place of a brokered key, a role is for brokers alone, and agents get no tokens.
The cloud has to trust the cluster's issuer: docs/operations.md says how to publish its keys.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			role, err := roleOf(cmd)
			if err != nil {
				return err
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				o := outputOf(cmd)
				scope, err := scopeOf(ctx, cmd, c)
				if err != nil {
					return err
				}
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
	cmd.Flags().String("service-account", "", "gcp: account to act as; openai, anthropic: ID of the account that the token is for")
	cmd.Flags().String("audience", "", "who takes the tokens (default: aws the role's ARN, others as the provider documents)")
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
		return nil, usageError(errors.New("name the role with one of " + strings.Join(choices, ", ")))
	case 1:
	default:
		return nil, usageError(errors.New(strings.Join(chosen, " and ") + ": a role is of one provider"))
	}
	for _, p := range cloudFlags {
		for _, f := range p.flags {
			value := flag(f[0])
			switch {
			case value == "":
			case p.provider != role.Provider:
				return nil, usageError(fmt.Errorf("--%s: it goes with --%s", f[0], p.flags[0][0]))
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
			return nil, usageError(fmt.Errorf("--service-account: %s has none", role.Provider))
		}
		role.Settings[setting] = account
	}
	return role, nil
}

func newCloudTokenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "token PATH", Short: "Print a token for a cloud role, good for 15 minutes", Args: onePath,
		Long: `Print a token for a cloud role, as an agent. Whoever holds it can take up the role:
keep it out of logs and arguments. "hexrd run --cloud" gives programs one that stays fresh.`,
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
	cmd.Flags().String("scope", "", "a process of the agent, or a full scope")
	return cmd
}

// roleText shows people which tokens agents get.
func roleText(role *hexrv1.CloudRole) string {
	if role == nil {
		return "none"
	}
	return fmt.Sprintf("%s for %s, settings %s", role.GetProvider(), role.GetAudience(), pairsText(role.GetSettings()))
}
