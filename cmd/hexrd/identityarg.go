package main

import (
	"context"
	"regexp"
	"strings"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

const subjectUsage = "TENANT/AGENT[/ROLE], agent/TENANT, a SPIFFE ID, or its path such as /hexr/operator/ann"

// trustDomain completes the short spellings of an identity. It is called only for those that need it. Anything else
// passes unchanged, for the cluster to refuse.
type trustDomain func() (string, error)

func knownDomain(name string) trustDomain { return func() (string, error) { return name, nil } }

func clusterDomain(ctx context.Context, c *client.Client) trustDomain {
	return func() (string, error) {
		who, err := c.WhoAmI(ctx)
		return hexrv1.SplitID(who.GetTakenFor()).TrustDomain, err
	}
}

// id returns the SPIFFE ID, or the pattern of IDs, that an argument names.
func (d trustDomain) id(given string) (string, error) {
	if strings.Contains(given, "://") {
		return given, nil
	}
	name, err := d()
	if err != nil {
		return "", err
	}
	if strings.HasPrefix(given, "/") {
		return "spiffe://" + name + given, nil
	}
	td, err := spiffeid.TrustDomainFromString(name)
	if err != nil {
		return "", err
	}
	if id, err := dev.ParseID(td, given); err == nil {
		return id.String(), nil
	}
	return given, nil
}

// subject is id for commands that select callers, where an agent stands for all its processes. It returns a SPIFFE ID,
// agent/TENANT/AGENT or agent/TENANT.
func (d trustDomain) subject(given string) (string, error) {
	path := strings.TrimPrefix(given, "/")
	switch parts := strings.Split(path, "/"); {
	case namesPerson(given):
		return "", exit.Usagef("a person has one ID for each class, as in /oidc/PROVIDER/email/ann_40acme.com/provisioner/TENANT, " +
			"and `hexrd user list` shows the classes. To end all of a person's access, use `hexrd user remove`")
	case parts[0] == "agent" && len(parts) <= 3:
		return path, nil
	case parts[0] == "agent", path != given:
		return d.id("/" + path)
	case len(parts) == 1, parts[0] == "hexr" && len(parts) > 2: // with a forgotten slash, a block would miss its target
		return given, nil
	case len(parts) == 2:
		return "agent/" + given, nil
	}
	return d.id(given)
}

// auditCaller is subject for --caller. A person has several IDs, and a node filters by only one, so rowFilter selects their rows.
func (d trustDomain) auditCaller(given string) (string, error) {
	if personNamed(given).Value != "" {
		return "", nil
	}
	return d.subject(given)
}

// personNamed returns the person with an email address or a sub:SUBJECT, without trust domain and issuer. Its Value is empty for other names.
func personNamed(name string) oidcid.Person {
	if sub, ok := strings.CutPrefix(name, "sub:"); ok {
		return oidcid.Person{Claim: "sub", Value: sub}
	}
	address, _ := oidcid.Email(name)
	return oidcid.Person{Claim: "email", Value: address}
}

// namesPerson reports an email address, or the ID of one without a class. No caller has either, so a block would miss its target.
var namesPerson = regexp.MustCompile(`^[^/]+@[^/]+$|/oidc/[^/]+/email/[^/]+$`).MatchString

// tenantOfSubject returns the tenant of the agents that an argument selects, or "".
func tenantOfSubject(given string) string {
	subject, _ := knownDomain("any").subject(given)
	if rest, short := strings.CutPrefix(subject, "agent/"); short {
		tenant, _, _ := strings.Cut(rest, "/")
		return tenant
	}
	return hexrv1.SplitID(subject).Tenant
}
