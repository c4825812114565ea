package caller

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/contexts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// Program is the cluster and the identities of a program. If Flags and variables name neither, it is an agent of the dev cluster.
type Program struct {
	Flags  client.Config
	Roles  []Role             // nil: the identities that Flags or variables name
	Broker string             // the context's; it may be empty
	Link   devproject.Project // see linkFor
}

// SignedIn reports whether the program has roles of the person who starts it.
func (p Program) SignedIn() bool { return p.Flags.IDToken != nil }

// ForProgram applies --identity and --as, the context, and the directory's link. Of a context's identities, a program gets only
// those roles of the sign-in that as or the link names.
func (cfg Config) ForProgram(ctx context.Context, identities []string, as string) (p Program, err error) {
	if cfg, p.Roles, err = cfg.WithRoles(identities); err != nil {
		return p, err
	}
	in, _, err := cfg.chosenContext()
	if err != nil {
		return p, err
	}
	p.Link = cfg.linkFor(in)
	if p.Link.Context != "" && (as == "" || namesOnlyAgentsOf(as, p.Link)) { // an MCP server's --as dev/mcp keeps its meaning
		switch in, err = contexts.Load(p.Link.Context); {
		case errors.Is(err, contexts.ErrUnknown):
			return p, ErrLinked(p.Link, "you no longer have that context")
		case err != nil:
			return p, err
		}
		as = cmp.Or(as, p.Link.Agent)
	}
	switch {
	case in.Name == "":
		p.Flags = cfg.Flags
		return p, nil
	case as != "" && !hasIdentity(cfg.Flags):
		if p.Roles, err = signedInRoles(in, as); err != nil {
			return p, err
		}
		p.Flags = in.Client(cfg.Flags, contexts.Identity{Class: p.Roles[0].class})
	case hasIdentity(cfg.Flags.WithEnvironment()):
		p.Flags = in.Cluster(cfg.Flags)
	default:
		return p, exit.Usagef("a program never gets your identities in the context %s by default: name a role of your sign-in with "+
			"--as TENANT/AGENT, or give it its own with --identity. For the dev cluster, leave out --context and unset %s", in.Name, dev.ContextEnv)
	}
	p.Flags, p.Broker = withReachableAddrs(ctx, p.Flags), in.Broker
	return p, nil
}

// linkFor returns the working directory's link, unless the user has named another cluster or an identity.
func (cfg Config) linkFor(chosen contexts.Context) devproject.Project {
	if FromFlags(cfg.Flags).Configured {
		return devproject.Project{}
	}
	w, _ := LoadWorkplace() // a run in the dev cluster reports the error
	if link, _ := w.Link(); chosen.Name == "" || chosen.Name == link.Context {
		return link
	}
	return devproject.Project{}
}

// namesOnlyAgentsOf reports whether each role in as belongs to an agent that the person has linked.
func namesOnlyAgentsOf(as string, link devproject.Project) bool {
	isUnlinked := func(role string) bool {
		return !slices.ContainsFunc(strings.Split(link.Agent, ","), func(linked string) bool { return AgentOf(linked) == AgentOf(role) })
	}
	return !slices.ContainsFunc(strings.Split(as, ","), isUnlinked)
}

// signedInRoles reads --as for a context. Only the cluster knows whether the person has those roles.
func signedInRoles(in contexts.Context, as string) (roles []Role, _ error) {
	for i, text := range strings.Split(WithMain(as), ",") {
		role, ok := oidcid.ParseRole(text)
		if !ok {
			return nil, exit.Usagef("name each of your roles in the context %s as TENANT/AGENT or TENANT/AGENT/ROLE", in.Name)
		}
		if !slices.ContainsFunc(roles, func(r Role) bool { return r.class == role.Class() }) {
			roles = append(roles, Role{class: role.Class(), implied: i > strings.Count(as, ",")})
		}
	}
	if in.SignIn == nil {
		return nil, in.SignedOut()
	}
	return roles, nil
}

// WithMain adds the role main to several roles of one agent. Calls that name no role are then not attributed to one of the others.
func WithMain(as string) string {
	ids, agent := strings.Split(as, ","), AgentOf(as)
	isNoOtherRole := func(id string) bool { return AgentOf(id) != agent || id == agent || path.Base(id) == "main" }
	if len(ids) == 1 || agent == "" || slices.ContainsFunc(ids, isNoOtherRole) {
		return as
	}
	return as + "," + agent
}

// IsPersonAsAgent reports whether a client has a role of a person's sign-in, also if an outer run has passed that on.
func IsPersonAsAgent(c *client.Client) bool {
	svid, _, err := c.SVID()
	if err != nil {
		return false
	}
	_, class, _ := oidcid.ParsePerson(svid.ID.String())
	return oidcid.IsRole(class)
}

// withReachableAddrs adds the members to the addresses if none of those accepts a connection, since a program gets only HEXR_ADDR.
// Otherwise it leaves them out: they may be firewalled.
func withReachableAddrs(ctx context.Context, flags client.Config) client.Config {
	others := slices.DeleteFunc(slices.Clone(flags.MemberAddrs), func(addr string) bool { return slices.Contains(flags.Addrs, addr) })
	accepts := func(addr string) bool {
		conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", addr)
		return err == nil && conn.Close() == nil
	}
	if len(others) > 0 && !slices.ContainsFunc(flags.Addrs, accepts) {
		flags.Addrs = slices.Concat(others, flags.Addrs)
	}
	return flags
}
