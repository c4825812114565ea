package program

import (
	"context"
	"fmt"
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/shell"
)

const needBroker = "set " + environ.BrokerEnv + " to a broker's tls://HOST:PORT, or to its socket on this machine (see `hexrd broker --help`)"

// withoutBroker refuses a run that asks for a broker. Any other run only gets a warning: a provisioner who puts a brokered key for a
// whole tenant must not stop the programs that never use it.
func (a *Access) withoutBroker(ctx context.Context, proxy bool) error {
	const refusal = "--proxy, and --env with a hidden key, need a broker: " + needBroker
	if r := a.roles[0]; !proxy && len(a.roles) == 1 && len(r.secrets.chosen) > 0 {
		return exit.Usagef(refusal+"%s", r.offerReadable(ctx, slices.Sorted(maps.Values(r.secrets.chosen))[0]))
	}
	if proxy || slices.ContainsFunc(a.roles, func(r *role) bool { return len(r.secrets.chosen) > 0 }) {
		return exit.Usagef(refusal)
	}
	keys := a.roles.brokered()
	// A cloud role is of use without a broker too, since hexr_llm exchanges its tokens itself.
	if i := slices.IndexFunc(keys, func(s *hexrv1.SecretInfo) bool { return s.GetRole() == nil }); i >= 0 {
		a.Say("the program can't use hidden keys such as %s: %s", keys[i].GetPath(), needBroker)
	}
	return nil
}

// offerReadable names the role's own scope, which wins over the others and leaves their keys hidden.
func (r *role) offerReadable(ctx context.Context, path string) string {
	if r.identify(ctx) != nil {
		return ""
	}
	return fmt.Sprintf(". Where no broker can be reached, a provisioner can store a separate key that this program can read: "+
		"`hexrd put %s --scope spiffe://%s%s --broker none`", shell.Word(path), r.id.TrustDomain, r.id.Path)
}
