// Package people manages who can sign in. The cluster stores no users: a person is one identity rule for each of their classes.
package people

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

const maxRuleName = 63

// User is a person who has rules.
type User struct {
	Name     string   `json:"person"`
	Provider string   `json:"provider"`
	Classes  []string `json:"classes"`
	IDs      []string `json:"spiffe_ids"` // one for each class
}

// Directory is a cluster's people at the time of Read.
type Directory struct {
	Providers []*hexrv1.OIDCIssuer
	Users     []*User // also those of a removed provider, whose rules apply again if it returns

	client *client.Client
	self   string // the caller's SPIFFE ID
}

// Read needs an operator.
func Read(ctx context.Context, c *client.Client) (*Directory, error) {
	rules, err := c.Identities(ctx)
	if err != nil {
		return nil, err
	}
	issuers, err := c.OIDCIssuers(ctx)
	if err != nil {
		return nil, err
	}
	svid, _, err := c.SVID()
	if err != nil {
		return nil, err
	}
	d := &Directory{client: c, self: svid.ID.String()}
	d.Providers = slices.DeleteFunc(issuers, func(i *hexrv1.OIDCIssuer) bool { return i.GetKind() != oidcid.People })
	for _, r := range rules.GetRules() {
		if p, class, ok := oidcid.ParsePerson(r.GetId()); ok && class != "" {
			d.user(p).give(p, class)
		}
	}
	return d, nil
}

// user finds or creates a person's entry.
func (d *Directory) user(p oidcid.Person) *User {
	at := slices.IndexFunc(d.Users, func(u *User) bool { return u.Name == p.String() && u.Provider == p.Issuer })
	if at < 0 {
		at, d.Users = len(d.Users), append(d.Users, &User{Name: p.String(), Provider: p.Issuer})
	}
	return d.Users[at]
}

func (u *User) give(p oidcid.Person, class string) {
	u.Classes, u.IDs = append(u.Classes, class), append(u.IDs, p.ID(class))
}

// Add gives a person the classes that they lack, so it can be repeated after a failure. The class agent/TENANT/AGENT stands for
// that agent's role main.
func (d *Directory) Add(ctx context.Context, p oidcid.Person, classes []string) (*User, error) {
	p.TrustDomain = hexrv1.SplitID(d.self).TrustDomain
	u := d.user(p)
	for _, class := range classes {
		if role, ok := oidcid.RoleOf(class); ok {
			class = role.Class()
		}
		if slices.Contains(u.Classes, class) {
			continue
		}
		if _, err := d.client.AddIdentity(ctx, ruleFor(p, class)); err != nil {
			return nil, fmt.Errorf("add %s as %s: %w", p, class, err)
		}
		u.give(p, class)
	}
	return u, nil
}

// ruleFor returns the exact rule that gives a person a class.
func ruleFor(p oidcid.Person, class string) *hexrv1.IdentityRule {
	if role, ok := oidcid.RoleOf(class); ok {
		return &hexrv1.IdentityRule{Id: p.ID(class), Class: "agent", Tenant: role.Tenant, Agent: role.Agent, Process: role.Name}
	}
	rule := &hexrv1.IdentityRule{Id: p.ID(class), Name: ruleName(p)}
	rule.Class, rule.Tenant, _ = strings.Cut(class, "/")
	return rule
}

// ruleName is the NAME in /hexr/operator/NAME. One that is too long ends with a digest, which keeps people apart.
func ruleName(p oidcid.Person) string {
	name := oidcid.Escape(p.String())
	if len(name) > maxRuleName {
		return fmt.Sprintf("%.46s-%.8x", name, sha256.Sum256([]byte(name)))
	}
	return name
}

// Remove takes classes from a person, and returns those that they had. No classes means all, and no issuer means every provider.
// The class agent/TENANT/AGENT stands for all roles of that agent.
func (d *Directory) Remove(ctx context.Context, p oidcid.Person, classes []string) (removed []string, _ error) {
	named := func(class string) bool {
		return len(classes) == 0 || slices.Contains(classes, class) || oidcid.IsRole(class) && slices.Contains(classes, path.Dir(class))
	}
	var ids []string
	for _, u := range d.Users {
		for i, class := range u.Classes {
			if u.Name == p.String() && (p.Issuer == "" || p.Issuer == u.Provider) && named(class) {
				ids, removed = append(ids, u.IDs[i]), append(removed, class)
			}
		}
	}
	switch {
	case len(ids) == 0:
		return nil, &client.Error{Code: codes.NotFound, Message: "no such person or class: see `hexrd user list`"}
	case slices.Contains(ids, d.self):
		return nil, &client.Error{Code: codes.FailedPrecondition, Message: "that would remove you as an operator: ask another operator to do it"}
	}
	// An operator could add the other classes again, so that class goes first.
	if at := slices.Index(removed, "operator"); at > 0 {
		ids[0], ids[at] = ids[at], ids[0]
	}
	for _, id := range ids {
		if err := d.client.RemoveIdentity(ctx, id); err != nil {
			return nil, fmt.Errorf("%s may still have access, so run this again: %w", p, err)
		}
	}
	return removed, nil
}

// PossibleAliases returns the users who might be the person with this address. The cluster knows a sub:SUBJECT by nothing else,
// so these are all such users of the person's issuer, or without an issuer of every provider.
func (d *Directory) PossibleAliases(p oidcid.Person) []*User {
	aliases := []*User{}
	for _, u := range d.Users {
		if p.Claim == "email" && strings.HasPrefix(u.Name, "sub:") && (p.Issuer == "" || p.Issuer == u.Provider) {
			aliases = append(aliases, u)
		}
	}
	return aliases
}

// MayHaveAddress reports whether a sub:SUBJECT might also be one of the users who are named by address.
func (d *Directory) MayHaveAddress(p oidcid.Person) bool {
	return p.Claim == "sub" && slices.ContainsFunc(d.Users, func(u *User) bool {
		return !strings.HasPrefix(u.Name, "sub:") && (p.Issuer == "" || p.Issuer == u.Provider)
	})
}
