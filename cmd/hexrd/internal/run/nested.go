package run

import (
	"cmp"
	"context"
	"slices"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/internal/dev"
)

// nest resolves a run inside a sandbox, as when a coding agent starts an MCP server. It uses the sandbox's identities, broker and proxy.
func (r *run) nest(ctx context.Context, flags client.Config) error {
	outer, found := sandbox.FindOuter()
	if found && !r.who.Configured {
		flags.Addrs, flags.Socket = outer.Nodes, outer.Workload
		r.who = caller.FromFlags(flags)
	}
	_, unusable := r.who.ClientConfig()
	switch own := found && r.who.WorkloadAPI() == outer.Workload; {
	case r.Sandboxed != nil && *r.Sandboxed, r.Sandbox.Widens(), len(r.Imports) > 0:
		return exit.WrongUsage(devproject.ErrInSandbox)
	case !own && (unusable != nil || r.As != ""):
		return exit.Usagef("this program has no identity to pass on: start the outer `hexrd run` without --only")
	case !own: // another cluster, which --reach allows
		return nil
	}
	if r.As == "" {
		if _, err := r.Caller.FindOuter(ctx, r.who); err != nil {
			return err
		}
	}
	r.Broker = cmp.Or(r.Broker, outer.Broker)
	if r.Proxy == nil {
		r.proxy = outer.Mode.WithProxy()
	}
	r.nested, r.around = program.Nested{Proxy: outer.Proxy}, outer.Project
	if r.As == "" {
		return nil
	}
	return r.chooseHeldRole(ctx)
}

// chooseHeldRole applies --as, with the identities that the sandbox already has.
func (r *run) chooseHeldRole(ctx context.Context) error {
	held, err := r.who.Identities(ctx)
	if err != nil {
		return err
	}
	asked, err := dev.ParseID(held[0].TrustDomain(), r.As)
	agent := caller.AgentOf(held[0].String())
	sibling := slices.IndexFunc(held, func(id spiffeid.ID) bool { return caller.AgentOf(id.String()) == caller.AgentOf(asked.String()) })
	switch {
	case err != nil || sibling < 0:
		return exit.Usagef("the sandbox of `hexrd run` belongs to %s, and cannot act as %s. Remove --as, and import the server's token into this project "+
			"from outside. Or start the server outside, and allow its port with --reach localhost:PORT", agent, hexrv1.Printable(r.As))
	case len(r.Only) == 0:
		return exit.Usagef("in a sandbox, --as needs --only, since the program would get all of the sandbox's identities")
	case !slices.Contains(held, asked):
		asked, r.nested.Borrowed = held[sibling], true
		r.Caller.Say("the sandbox does not have the role %s, so the program gets no role's own secrets, and the audit log shows %s", r.As, asked.Path())
	}
	r.who, r.nested.OneRole = r.who.As(asked), true
	return nil
}
