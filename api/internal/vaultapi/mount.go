package vaultapi

import (
	"context"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/settings"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// mount is how Vault's clients name a scope.
type mount struct {
	path  string
	scope string // empty: an agent reads its three scopes, and writes its agent's
}

// mountNames says how many names follow a mount's first segment.
var mountNames = map[string]int{"secret": 0, "kv": 0, "tenant": 1, "agent": 2, "process": 3}

const scopedMounts = "tenant/TENANT, agent/TENANT/AGENT or process/TENANT/AGENT/ROLE"

// These are 400, because clients take a 404 from the mount lookup to mean KV version 1.
var (
	errNoMount = refusal.Invalid("no such mount: hexrd has only the KV engine, at secret, kv, " + scopedMounts +
		". An operator can name aliases of secret with `hexrd settings set vault_mounts NAME,NAME`")
	errNeedsScope = refusal.Invalid("a provisioner must name the scope: use the mount " + scopedMounts)
)

// parseMount splits a path into its mount and the rest.
func parseMount(n Node, path string) (m mount, rest string, err error) {
	first, rest, _ := strings.Cut(path, "/")
	count, ok := mountNames[first]
	switch {
	case !ok && !settings.HasVaultMount(n.State().Settings, first):
		return m, "", errNoMount
	case count == 0 && n.Class() == fsm.ClassProvisioner:
		return m, "", errNeedsScope
	case count == 0:
		return mount{path: first}, rest, nil
	}
	var names [3]string
	for i := range count {
		names[i], rest, _ = strings.Cut(rest, "/")
	}
	// An empty name or a "*" must not widen the scope.
	scope := fsm.Scope{TrustDomain: n.State().TrustDomain, Tenant: names[0], Agent: names[1], Process: names[2]}
	if parseScope(n, scope.String()) != scope || slices.Contains(names[:count], "") {
		return m, "", errNoMount
	}
	return mount{first + "/" + strings.Join(names[:count], "/"), scope.String()}, rest, nil
}

// parseScope parses a full scope. It returns the zero Scope for an invalid one.
func parseScope(n Node, full string) fsm.Scope {
	scope, _ := fsm.ParseScope(fsm.Caller{TrustDomain: n.State().TrustDomain}, full)
	return scope
}

// describeMount reads no state, so it needs no audit row. Every well-formed mount exists.
func (r *Request) describeMount(context.Context) (*answer, error) {
	return &answer{Data: object{"path": r.mount.path + "/", "type": "kv", "options": object{"version": "2"}}}, nil
}
