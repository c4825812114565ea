package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func newIdentityCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "identity", Short: "Manage the rules that map SPIFFE IDs to callers",
		Long: `Manage the rules that map callers' SPIFFE IDs to agents, operators and other classes.

IDs of the forms spiffe://TRUST-DOMAIN/agent/TENANT/AGENT/ROLE and
spiffe://TRUST-DOMAIN/hexr/... need no rule.`,
	}
	cmd.AddCommand(newIdentityAddCommand(), newIdentityListCommand(),
		clientCommand("remove RULE", "Remove a rule, given by its number, ID or pattern; its callers lose access within seconds", cobra.ExactArgs(1),
			func(ctx context.Context, _ output, c *client.Client, args []string) error {
				id, err := ruleID(ctx, c, args[0])
				if err != nil {
					return err
				}
				return c.RemoveIdentity(ctx, id)
			}),
		clientCommand("test SPIFFE-ID", "Show what a SPIFFE ID is mapped to", cobra.ExactArgs(1), testIdentity),
		clientCommand("refused", "List identities that were refused because no rule matches them, newest first", cobra.NoArgs, refusedIdentities),
	)
	return cmd
}

// ruleID returns the ID or pattern of the rule that an argument names. A cluster never reuses a rule's number.
func ruleID(ctx context.Context, c *client.Client, arg string) (string, error) {
	number, err := strconv.ParseUint(arg, 10, 32)
	if err != nil {
		return clusterDomain(ctx, c).id(arg)
	}
	all, err := c.Identities(ctx)
	for _, rule := range all.GetRules() {
		if uint64(rule.GetNumber()) == number {
			return rule.GetId(), nil
		}
	}
	return arg, err // for the cluster to refuse
}

func newIdentityAddCommand() *cobra.Command {
	rule := &hexrv1.IdentityRule{}
	var provisioner, broker, operator, auditor, scraper, witness, backup string
	cmd := clientCommand("add ID", "Add a rule that maps a SPIFFE ID or a pattern of IDs", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			id, err := clusterDomain(ctx, c).id(args[0])
			if err != nil {
				return err
			}
			rule.Id, rule.Class = id, "agent"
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
						return exit.Usagef("--auditor: use NAME or TENANT/NAME, and do not combine TENANT/NAME with --tenant")
					}
					rule.Tenant, rule.Name = tenant, name
				}
			case scraper != "":
				rule.Class, rule.Name = "scraper", scraper
			case witness != "":
				rule.Class, rule.Name = "witness", witness
			case backup != "":
				rule.Class, rule.Name = "backup", backup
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
	cmd.Long = `Add a rule that maps a SPIFFE ID, or a pattern of IDs. By default, the ID is mapped to an
agent; use a flag such as --operator for another class.

In an agent's ID, a segment can be * (any one segment), {tenant}, {agent} or {process}, which
stands for the role. Use flags for the parts that the ID does not contain. The default role is main.`
	cmd.Flags().StringVar(&rule.Tenant, "tenant", "", "tenant of the agents")
	cmd.Flags().StringVar(&rule.Agent, "agent", "", "name of the agent")
	cmd.Flags().StringVar(&rule.Process, "process", "", "role of the agents (default main)")
	cmd.Flags().StringVar(&provisioner, "provisioner", "", "map to a provisioner: TENANT/NAME")
	cmd.Flags().StringVar(&broker, "broker", "", "map to a broker: TENANT/NAME")
	cmd.Flags().StringVar(&operator, "operator", "", "map to an operator with this name")
	cmd.Flags().StringVar(&auditor, "auditor", "", "map to an auditor: NAME for all tenants, or TENANT/NAME for one")
	cmd.Flags().StringVar(&scraper, "scraper", "", "map to a metrics scraper with this name")
	cmd.Flags().StringVar(&witness, "witness", "", "map to a caller of 'hexrd audit witness' with this name")
	cmd.Flags().StringVar(&backup, "backup", "", "map to a backup service with this name")
	cmd.MarkFlagsMutuallyExclusive("provisioner", "broker", "operator", "auditor", "scraper", "witness", "backup", "agent")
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
			process = ", role " + process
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
	full, err := clusterDomain(ctx, c).id(args[0])
	if err != nil {
		return err
	}
	id, err := c.TestIdentity(ctx, full)
	if err != nil {
		return err
	}
	if id.GetClass() == "" {
		return o.one(id, "not mapped: %s", id.GetHint())
	}
	by := "by the built-in mapping"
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
