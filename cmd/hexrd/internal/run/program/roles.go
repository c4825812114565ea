package program

import (
	"context"
	"slices"
	"strings"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// role is an identity under which the program uses secrets.
type role struct {
	id      hexrv1.ID   // after identity rules; set only in the dev cluster, for a remote broker, or if the process may have several roles
	svid    spiffeid.ID // zero for the first role
	client  *client.Client
	token   func(ctx context.Context, audience string) (string, error)
	secrets agentSecrets
}

// roles are all roles of a program. Most programs have one.
type roles []*role

func newRole(who caller.Caller, c *client.Client) *role {
	if who.WorkloadAPI() == "" { // the cluster issues the tokens
		return &role{client: c, token: c.BrokerToken}
	}
	return &role{client: c, token: who.Token}
}

// dialRoles connects as the process's first identity, and as its other roles.
func (a *Access) dialRoles(ctx context.Context) error {
	c, err := a.Agent.Dial(ctx)
	if err != nil {
		return err
	}
	first := newRole(a.Agent.Caller, c)
	a.roles = roles{first}
	others, err := a.Agent.OtherIdentities(ctx)
	if err != nil || len(others) == 0 || a.cfg.Nested.OneRole {
		return err
	}
	if err := first.identify(ctx); err != nil {
		return err
	}
	if len(a.cfg.Only) > 0 && (a.cfg.Inherited && a.inDev() || a.cfg.Nested.Proxy != "") && strings.HasSuffix(first.id.Path, "/main") {
		return nil // a project's recorded roles, which follow main, never apply with --only
	}
	for _, svid := range others {
		r, err := a.dialNewRole(ctx, a.roles, svid)
		if err != nil {
			return err
		}
		if r != nil {
			a.roles = append(a.roles, r)
		}
	}
	return nil
}

// dialNewRole connects as svid, or returns nil if that adds no role to rs. If the user chose the identities, as in the dev cluster,
// every agent counts. Otherwise only the roles of the same agent do, because a pod often has unrelated SVIDs.
func (a *Access) dialNewRole(ctx context.Context, rs roles, svid spiffeid.ID) (*role, error) {
	chosen := len(a.cfg.Roles) > 0 || a.inDev()
	counts := func(id hexrv1.ID) bool { return chosen || id.Scope() == rs[0].id.Scope() }
	c, err := rs[0].client.DialAs(ctx, svid.Path())
	if err != nil {
		return nil, err
	}
	r := newRole(a.Agent.As(svid), c)
	r.svid, err = svid, r.identify(ctx)
	known := slices.ContainsFunc(rs, func(other *role) bool { return other.id == r.id })
	if r.id.Agent != "" && !known && counts(r.id) {
		return r, nil
	}
	_ = r.client.Close()
	// A blocked role is an error, or its code would use the first role's secrets. A block of another agent is not.
	id := hexrv1.SplitID(svid.String())
	blockedStranger := calls.Reason(err) == "BLOCKED" && id.Agent != "" && !counts(id)
	if blockedStranger || calls.Reason(err) == "UNKNOWN_IDENTITY" {
		return nil, nil
	}
	return nil, err
}

func (r *role) identify(ctx context.Context) error {
	who, err := calls.WhoAmI(ctx, r.client)
	r.id = hexrv1.SplitID(who.GetTakenFor())
	return err
}

// main returns the role for calls that name none: the only role, or else the only one named main. It may be nil.
func (rs roles) main() *role {
	if len(rs) > 1 {
		rs = slices.DeleteFunc(slices.Clone(rs), func(r *role) bool { return !strings.HasSuffix(r.id.Path, "/main") })
	}
	if len(rs) != 1 {
		return nil
	}
	return rs[0]
}

// have reports whether any role has a secret at path.
func (rs roles) have(path string) bool {
	return slices.ContainsFunc(rs, func(r *role) bool { return r.secrets.all[path] != nil })
}

// share reports whether all roles find the same secret at path.
func (rs roles) share(path string) bool {
	first := rs[0].secrets.all[path]
	return first != nil && !slices.ContainsFunc(rs, func(r *role) bool { return r.secrets.all[path].GetScope() != first.GetScope() })
}

// sharedScope returns the scope in which several roles found the secret at path, and "" for a single role. Whatever reads it for all
// of them must name that scope, or a later put in the reading role's own scope would reach the others.
func (rs roles) sharedScope(path string) string {
	if len(rs) == 1 {
		return ""
	}
	return rs[0].secrets.all[path].GetScope()
}

// brokered returns the brokered keys of all roles.
func (rs roles) brokered() (keys []*hexrv1.SecretInfo) {
	for _, r := range rs {
		keys = append(keys, r.secrets.brokered...)
	}
	return keys
}

func (rs roles) close() {
	for _, r := range rs {
		_ = r.client.Close()
	}
}

// errNotShared explains why an option cannot give a role's secret to the whole process.
func errNotShared(option, name string) error {
	return exit.Usagef("%s %s: the program's roles do not share this secret. Read it with hexr.vault "+
		"inside its role, or run each role as a separate process", option, name)
}

// checkShared applies the rule for variables to files and cloud tokens, which all roles can read too.
func (rs roles) checkShared(files *Files, clouds []string) error {
	if len(rs) == 1 {
		return nil
	}
	files.scopes = map[string]string{}
	for path, names := range files.byPath {
		if rs.have(path) && !rs.share(path) {
			return errNotShared("--file", names[0])
		}
		files.scopes[path] = rs.sharedScope(path)
	}
	for _, path := range clouds {
		if rs.main() == nil || rs.have(path) && !rs.share(path) {
			return exit.Usagef("--cloud would give one role's token to all roles: call hexr_tool inside each role, " +
				"or run each role as a separate process")
		}
	}
	return nil
}
