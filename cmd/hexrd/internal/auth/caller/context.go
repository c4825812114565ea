package caller

import (
	"cmp"
	"context"
	"os"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/contexts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
)

// suitable lists the identities of a context that suit a class of command, best first, as patterns of contexts.Context.Pick.
// TENANT and OWNER are what the command names, if anything. Any other class gets itself, or else an operator.
var suitable = map[Class]string{
	Agent:       "agent/OWNER",
	Provisioner: "provisioner/TENANT",
	Writer:      "provisioner/TENANT agent/OWNER",
	Lister:      "operator provisioner/TENANT agent/OWNER",
	Auditor:     "auditor operator auditor/TENANT",
	Console:     "operator auditor auditor/ provisioner/",
}

func (cfg Config) patterns() []string {
	class, scope := cfg.Class, hexrv1.SplitID(cfg.Secret.Scope)
	owner := cmp.Or(cfg.Secret.Owner, AgentOf(cfg.Secret.Scope), scope.Tenant, cfg.AuditedTenant)
	tenant, _, _ := strings.Cut(owner, "/")
	list := cmp.Or(suitable[class], string(class)+"/ operator")
	if owner == "" && class == Writer { // only an agent has a default scope
		list = "agent/ " + list
	}
	list = strings.NewReplacer("TENANT", tenant+"/", "OWNER", owner+"/").Replace(list)
	return strings.Fields(strings.ReplaceAll(list, "//", "/"))
}

// chosenContext returns the context that --context or HEXR_CONTEXT names as NAME[:CLASS]. Its Name is empty if there is none.
func (cfg Config) chosenContext() (_ contexts.Context, class string, _ error) {
	chosen := cmp.Or(cfg.Context, os.Getenv(dev.ContextEnv))
	switch {
	case chosen == "":
		return contexts.Context{}, "", nil
	case cfg.Context == "" && len(cfg.Flags.Addrs) == 0 && os.Getenv(client.AddrEnv) != "":
		return contexts.Context{}, "", exit.Usagef("both %s and %s name a cluster: unset one, or use --context", dev.ContextEnv, client.AddrEnv)
	}
	name, class, _ := strings.Cut(chosen, ":")
	c, err := contexts.Load(name)
	return c, class, err
}

func hasIdentity(c client.Config) bool {
	return cmp.Or(c.Socket, c.CertFile, c.KeyFile, c.TokenFile) != "" || c.IDToken != nil
}

// inContext returns a caller of the context's cluster. Flags win over the context, and the context over variables.
func (cfg Config) inContext(ctx context.Context, in contexts.Context, class string) (_ Caller, err error) {
	if hasIdentity(cfg.Flags) {
		return FromFlags(in.Cluster(cfg.Flags)), nil
	}
	patterns := cfg.patterns()
	if class != "" {
		patterns = []string{class, class + "/"}
	}
	if id, _ := in.Pick(patterns...); in.SignIn != nil && !id.IsHeld() {
		if in, err = cfg.checkSignIn(ctx, in, patterns); err != nil {
			return Caller{}, err
		}
	}
	id, found := in.Pick(patterns...)
	switch {
	case len(in.Identities()) == 0:
		return Caller{}, in.SignedOut()
	case !found && class != "":
		return Caller{}, exit.Usagef("the context %s has no identity of the class %q: see `hexrd context list`", in.Name, class)
	case !found: // any class may run commands such as status, and the cluster's refusal names the class that others need
		id = in.Identities()[0]
	}
	cfg.Say("using context %s, as %s", in.Name, id.Class)
	c := FromFlags(in.Client(cfg.Flags, id))
	if writer, found := in.Pick("provisioner/"); found && cfg.Class == Console && class == "" && writer != id {
		c.Provisioner = new(in.Client(cfg.Flags, writer))
	}
	return c, nil
}

// checkSignIn returns the context with the person's current classes, which an operator may have changed. If the sign-in fails,
// as when its provider is down, a suitable certificate takes over.
func (cfg Config) checkSignIn(ctx context.Context, in contexts.Context, patterns []string) (contexts.Context, error) {
	current, err := in.Current(ctx, cfg.Flags)
	in.SignIn = nil
	if _, held := in.Pick(patterns...); err != nil && held {
		cfg.Say("trying the context's certificate, since the sign-in failed: %v", err)
		return in, nil
	}
	return current, err
}
