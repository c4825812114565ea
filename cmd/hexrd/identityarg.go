package main

import (
	"context"
	"strings"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

const subjectUsage = "TENANT/AGENT[/PROCESS], agent/TENANT, a SPIFFE ID, or its path such as /hexr/operator/ann"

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
