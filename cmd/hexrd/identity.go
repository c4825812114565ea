package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func newIdentityCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "identity", Short: "Rules that say what callers' SPIFFE IDs are taken for",
		Long: `Rules that say what callers' SPIFFE IDs are taken for.

IDs of the forms spiffe://TRUST-DOMAIN/agent/TENANT/AGENT/PROCESS and
spiffe://TRUST-DOMAIN/hexr/... need no rule.`,
	}
	cmd.AddCommand(newIdentityAddCommand(), newIdentityListCommand(),
		clientCommand("remove ID", "Remove a rule, written as it was added: its callers are shut out within seconds", cobra.ExactArgs(1),
			func(ctx context.Context, _ output, c *client.Client, args []string) error {
				return c.RemoveIdentity(ctx, args[0])
			}),
		clientCommand("test SPIFFE-ID", "Say what a SPIFFE ID is taken for", cobra.ExactArgs(1), testIdentity),
		clientCommand("refused", "List identities that were refused because no rule is for them, the newest first", cobra.NoArgs, refusedIdentities),
	)
	return cmd
}

func newIdentityAddCommand() *cobra.Command {
	rule := &hexrv1.IdentityRule{}
	var provisioner, broker, operator, auditor, scraper, witness string
	cmd := clientCommand("add ID", "Say what a SPIFFE ID is taken for, or all IDs of a form", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			rule.Id, rule.Class = args[0], "agent"
			switch {
			case provisioner != "":
				rule.Class = "provisioner"
				rule.Tenant, rule.Name, _ = strings.Cut(provisioner, "/")
			case broker != "":
				rule.Class = "broker"
				rule.Tenant, rule.Name, _ = strings.Cut(broker, "/")
			case operator != "":
				rule.Class, rule.Name = "operator", operator
			case auditor != "":
				rule.Class = "auditor"
				rule.Name = auditor
				if tenant, name, found := strings.Cut(auditor, "/"); found {
					if tenant == "" || rule.Tenant != "" { // an unset $TENANT must not make an auditor of all tenants
						return usageError(errors.New("--auditor: name the tenant before the slash, and only there"))
					}
					rule.Tenant, rule.Name = tenant, name
				}
			case scraper != "":
				rule.Class, rule.Name = "scraper", scraper
			case witness != "":
				rule.Class, rule.Name = "witness", witness
			}
			added, err := c.AddIdentity(ctx, rule)
			if err != nil {
				return err
			}
			return o.one(added, "rule %d: %s", added.GetNumber(), roleOfRule(added))
		})
	cmd.Example = `  hexrd identity add 'spiffe://prod.example/ns/{tenant}/sa/{agent}'
  hexrd identity add 'spiffe://partner.example/ns/{agent}/sa/*' --tenant partner
  hexrd identity add spiffe://prod.example/ns/ci/sa/deployer --provisioner acme/ci`
	cmd.Long = `Say what a SPIFFE ID is taken for. Without a flag for another class that is an agent.

A segment of an agent's ID may be * (any one), {tenant}, {agent} or {process}. What the
ID doesn't say the flags do; without a process it is main.`
	cmd.Flags().StringVar(&rule.Tenant, "tenant", "", "tenant of the agents")
	cmd.Flags().StringVar(&rule.Agent, "agent", "", "name of the agent")
	cmd.Flags().StringVar(&rule.Process, "process", "", "process of the agents (default main)")
	cmd.Flags().StringVar(&provisioner, "provisioner", "", "make it a provisioner: TENANT/NAME")
	cmd.Flags().StringVar(&broker, "broker", "", "make it a broker of brokered secrets: TENANT/NAME")
	cmd.Flags().StringVar(&operator, "operator", "", "make it an operator of that name")
	cmd.Flags().StringVar(&auditor, "auditor", "", "make it an auditor of that name, or of one tenant: TENANT/NAME")
	cmd.Flags().StringVar(&scraper, "scraper", "", "make it a scraper of metrics of that name")
	cmd.Flags().StringVar(&witness, "witness", "", "make it one that takes the audit to witnesses, of that name")
	cmd.MarkFlagsMutuallyExclusive("provisioner", "broker", "operator", "auditor", "scraper", "witness", "agent")
	cmd.MarkFlagsMutuallyExclusive("provisioner", "broker", "tenant")
	return cmd
}

func newIdentityListCommand() *cobra.Command {
	return clientCommand("list", "List the rules", cobra.NoArgs, func(ctx context.Context, o output, c *client.Client, _ []string) error {
		all, err := c.Identities(ctx)
		if err != nil {
			return err
		}
		t := o.table("RULE\tID\tTAKEN FOR\tCREATED")
		for _, r := range all.GetRules() {
			t.row(r, r.GetNumber(), r.GetId(), roleOfRule(r), when(r.GetCreatedAt()))
		}
		return t.end()
	})
}

// roleOfRule formats what a rule makes of the IDs that it fits. Only an agent's rule takes names from the ID.
func roleOfRule(r *hexrv1.IdentityRule) string {
	tenant := r.GetTenant()
	if r.GetClass() == "agent" {
		tenant = cmp.Or(tenant, "{tenant}")
	}
	return role(r.GetClass(), tenant, cmp.Or(r.GetAgent(), "{agent}"), r.GetProcess(), r.GetName())
}

// role formats the identity that a rule gives an ID.
func role(class, tenant, agent, process, name string) string {
	switch class {
	case "agent":
		if process != "" {
			process = ", process " + process
		}
		return "agent " + tenant + "/" + agent + process
	case "provisioner", "broker":
		return class + " " + tenant + "/" + name
	case "auditor":
		if tenant != "" {
			return "auditor " + tenant + "/" + name
		}
		return "auditor " + name + " of all tenants"
	}
	return class + " " + name
}

func testIdentity(ctx context.Context, o output, c *client.Client, args []string) error {
	id, err := c.TestIdentity(ctx, args[0])
	if err != nil {
		return err
	}
	if id.GetClass() == "" {
		return o.one(id, "nobody: %s", id.GetHint())
	}
	by := "by its own form"
	if id.GetRule() != 0 {
		by = fmt.Sprintf("by rule %d", id.GetRule())
	}
	return o.one(id, "%s, %s", role(id.GetClass(), id.GetTenant(), id.GetAgent(), id.GetProcess(), id.GetName()), by)
}

func refusedIdentities(ctx context.Context, o output, c *client.Client, _ []string) error {
	all, err := c.Identities(ctx)
	if err != nil {
		return err
	}
	t := o.table("LAST\tCALLS\tID")
	for _, r := range all.GetRefused() {
		t.row(r, when(r.GetTime()), r.GetCount(), r.GetId())
	}
	return t.end()
}
