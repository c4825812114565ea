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
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/people"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/shell"
)

func newUserCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "user", Short: "Manage the people who can sign in",
		Long: `Manage the people who can use 'hexrd login'. Name a person by email address, or as sub:SUBJECT if
the provider verifies no address in its --email-domain. Each class or role of a person is one identity rule.`,
	}
	cmd.AddCommand(newUserAddCommand(), clientCommand("list", "List the people and their classes", cobra.NoArgs, listUsers), newUserRemoveCommand())
	return cmd
}

// userFlags name a provider, and classes of a person.
type userFlags struct {
	cmd                  *cobra.Command
	provider             string
	provisioner, auditor []string // tenants
	agent                []string // TENANT/AGENT[/ROLE]
	operator, auditorAll bool
}

func (u *userFlags) addTo(cmd *cobra.Command) *cobra.Command {
	u.cmd = cmd
	f := cmd.Flags()
	f.StringSliceVar(&u.agent, "agent", nil, "runs programs as this `TENANT/AGENT[/ROLE]`; can be repeated")
	f.StringSliceVar(&u.provisioner, "provisioner", nil, "stores the secrets of this `tenant`; can be repeated")
	f.StringSliceVar(&u.auditor, "auditor", nil, "reads the audit rows of this `tenant`; can be repeated")
	f.BoolVar(&u.auditorAll, "auditor-all", false, "reads the whole audit log")
	f.BoolVar(&u.operator, "operator", false, "manages the cluster and its people")
	f.StringVar(&u.provider, "provider", "", "name of the provider, if the cluster has several")
	return cmd
}

var tenantName = lazyregexp.New(`^[\w.-]{1,63}$`)

// parse returns the classes, and the person without trust domain and issuer.
func (u *userFlags) parse(name string) (p oidcid.Person, classes []string, _ error) {
	if p = personNamed(name); p.Value == "" {
		return p, nil, exit.Usagef("name the person by an ASCII email address, or as sub:SUBJECT")
	}
	for class, tenants := range map[string][]string{"provisioner": u.provisioner, "auditor": u.auditor} {
		for _, tenant := range tenants {
			if !tenantName.MatchString(tenant) || strings.Trim(tenant, ".") == "" || strings.HasPrefix(tenant, "--") {
				return p, nil, exit.Usagef("--%s takes the name of a tenant, such as acme", class)
			}
			classes = append(classes, class+"/"+tenant)
		}
	}
	for _, text := range u.agent {
		if _, ok := oidcid.ParseRole(text); !ok || strings.HasPrefix(text, "--") {
			return p, nil, exit.Usagef("--agent takes TENANT/AGENT or TENANT/AGENT/ROLE, such as team/shop. A pattern is not allowed")
		}
		classes = append(classes, "agent/"+text)
	}
	if u.operator {
		classes = append(classes, "operator")
	}
	if u.auditorAll {
		classes = append(classes, "auditor")
	}
	slices.Sort(classes)
	return p, classes, nil
}

func newUserAddCommand() *cobra.Command {
	var u userFlags
	cmd := u.addTo(clientCommand("add PERSON", "Add a person, or give them more classes", cobra.ExactArgs(1), u.add))
	cmd.Long = `Add a person, or give them more classes. With --agent, the person can run programs as that agent, with
'hexrd run --as'. --agent TENANT/AGENT gives the role main, and each further role needs its own --agent.`
	cmd.Example = "  hexrd user add ann@acme.com --provisioner acme --auditor acme\n  hexrd user add bob@acme.com --agent team/shop"
	return cmd
}

func (u *userFlags) add(ctx context.Context, o output, c *client.Client, args []string) error {
	p, classes, err := u.parse(args[0])
	if err != nil {
		return err
	}
	if len(classes) == 0 {
		return exit.Usagef("give at least one of --agent, --provisioner, --auditor, --auditor-all and --operator")
	}
	if len(u.agent) > 0 { // below that level, the cluster would refuse the rule without saying what to do
		if err := c.RequireLevel(ctx, 4); err != nil {
			return err
		}
	}
	d, err := people.Read(ctx, c)
	if err != nil {
		return err
	}
	provider, err := chooseProvider(d.Providers, u.provider)
	if err != nil {
		return err
	}
	if _, domain := oidcid.Email(p.String()); domain != "" && !slices.Contains(provider.GetEmailDomains(), domain) {
		return exit.Usagef("%s is not an --email-domain of the provider %s, which has %q. To add this person as sub:SUBJECT, "+
			"have them run `hexrd login`, which prints the command", domain, provider.GetName(), provider.GetEmailDomains())
	}
	p.Issuer = provider.GetName()
	user, err := d.Add(ctx, p, classes)
	if err != nil {
		return err
	}
	if p.Claim == "sub" {
		u.cmd.PrintErrln("hexrd: write down who this is: removing their email address will not end this access")
	}
	return o.one(user, "%s is %s, and can sign in with `hexrd login`", user.Name, strings.Join(user.Classes, " and "))
}

func listUsers(ctx context.Context, o output, c *client.Client, _ []string) error {
	d, err := people.Read(ctx, c)
	if err != nil {
		return err
	}
	t := o.table("PERSON\tPROVIDER\tCLASSES")
	for _, user := range d.Users {
		t.row(user, user.Name, user.Provider, strings.Join(user.Classes, ", "))
	}
	return t.end()
}

func newUserRemoveCommand() *cobra.Command {
	var u userFlags
	cmd := u.addTo(clientCommand("remove PERSON", "Remove a person, or only the given classes; access ends within seconds", cobra.ExactArgs(1), u.remove))
	cmd.Long = `Remove a person, or only the given classes. Their own access ends within seconds, but the identity
rules, people and join tokens that they added still work. The audit log lists those.

--agent TENANT/AGENT removes all of the person's roles in that agent.`
	return cmd
}

func (u *userFlags) remove(ctx context.Context, o output, c *client.Client, args []string) error {
	p, classes, err := u.parse(args[0])
	if err != nil {
		return err
	}
	d, err := people.Read(ctx, c)
	if err != nil {
		return err
	}
	p.Issuer = u.provider
	removed, err := d.Remove(ctx, p, classes)
	aliases := d.PossibleAliases(p)
	if err == nil {
		err = o.one(map[string]any{"person": p.String(), "removed": removed, "remaining_subjects": aliases}, "%s is no longer %s", p, strings.Join(removed, " or "))
	}
	if len(aliases) > 0 && (err == nil || errors.Is(err, client.ErrNotFound)) {
		u.warnOfAliases(p, aliases)
	}
	if err == nil && d.MayHaveAddress(p) {
		u.cmd.PrintErrf("hexrd: if this person was also added by email address, that may still admit them: check `hexrd user list%s`\n", callerFlags(u.cmd))
	}
	return err
}

func (u *userFlags) warnOfAliases(p oidcid.Person, aliases []*people.User) {
	u.cmd.PrintErrf("hexrd: %s may still have access as one of these users, whose addresses hexrd does not know. Look them up at the provider. To remove one:\n", p)
	for _, alias := range aliases {
		remove := fmt.Sprintf("hexrd user remove %s --provider %s", shell.Quote(hexrv1.Printable(alias.Name)), alias.Provider)
		u.cmd.PrintErrf("  `%s` (%s)\n", remove+callerFlags(u.cmd), strings.Join(alias.Classes, ", "))
	}
}
