package hexrv1

import "strings"

// ID holds the parts of a SPIFFE ID or a scope, as a node's answers have them.
type ID struct {
	TrustDomain string
	Path        string // such as /agent/acme/bot/main or /hexr/operator/ann
	Tenant      string // empty unless it is an agent's ID, a scope, or a provisioner's ID
	Agent       string // empty unless it is an agent's ID, or the scope of an agent or a role
}

// SplitID splits a SPIFFE ID or a scope. It validates nothing: nodes do that.
func SplitID(s string) ID {
	domain, path, ok := strings.Cut(strings.TrimPrefix(s, "spiffe://"), "/")
	if !ok {
		return ID{TrustDomain: domain}
	}
	id := ID{TrustDomain: domain, Path: "/" + path}
	switch p := strings.Split(path, "/"); {
	case len(p) == 4 && p[0] == "agent":
		id.Tenant, id.Agent = p[1], p[2]
	case len(p) == 3 && p[0] == "agent" && p[2] == "*":
		id.Tenant = p[1]
	case len(p) == 4 && p[0] == "hexr" && p[1] == "provisioner":
		id.Tenant = p[2]
	}
	return id
}

// Scope returns the scope of the agent. If Agent is empty, it returns that of the whole tenant.
func (id ID) Scope() string {
	scope := "spiffe://" + id.TrustDomain + "/agent/" + id.Tenant + "/"
	if id.Agent != "" {
		scope += id.Agent + "/"
	}
	return scope + "*"
}
