package importer

import (
	"context"
	"errors"
	"io"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// Provisioning is an import by a provisioner of any cluster: `hexrd import --hide`.
type Provisioning struct {
	Client *client.Client
	Scope  string
	DevDir string               // empty: this is another cluster
	Proxy  devproject.ProxyMode // how the program runs
	DryRun bool

	ProxyAssumed bool // the user has not chosen Proxy, so a key that programs can read stays readable if it needs the proxy
	Replace      bool // the user gave --replace
	Log          io.Writer

	CallerFlags, ScopeFlags string // select Client and Scope in a recommended command; each flag follows a space
}

// Provision makes the decisions of Import, and reports them in the same way. It returns the plan that it carried out.
func (d *Dotenv) Provision(ctx context.Context, to Provisioning) (*Plan, error) {
	kept, err := calls.Patiently(ctx, func() (calls.Stored, error) { return to.listStored(ctx) })
	if err != nil {
		return nil, err
	}
	as := Dev{Proxy: to.Proxy, Replace: to.Replace, Log: to.Log}
	if !to.ProxyAssumed {
		as.Flags = " " + to.Proxy.Flag()
	}
	return planner{Dotenv: d, Dev: as, prod: to, kept: kept}.run(ctx, to.Client, to.Client)
}

// listStored returns what the scope's programs get, without the values.
func (to Provisioning) listStored(ctx context.Context) (calls.Stored, error) {
	kept := calls.Stored{Agent: hexrv1.SplitID(to.Scope), All: map[string]*hexrv1.SecretInfo{}, Plain: map[string]string{}}
	switch who, err := to.Client.WhoAmI(ctx); {
	case err != nil:
		return kept, err
	case who.GetClass() != "provisioner":
		return kept, nothingImported(errors.New("only a provisioner can hide keys: check your identity with `hexrd whoami`"))
	case kept.Agent.Tenant == "":
		return kept, nothingImported(errors.New("say whose keys these are: use --agent TENANT/AGENT, --tenant or a full --scope"))
	}
	found, err := newSurvey(ctx, to.Client, Config{Scope: to.Scope})
	for path, all := range found.all {
		if all = slices.DeleteFunc(all, func(s *hexrv1.SecretInfo) bool { return !isLive(s) || s.GetOnlyBinding() }); len(all) == 0 {
			continue
		}
		s := all[max(0, slices.IndexFunc(all, (*hexrv1.SecretInfo).GetByProvisioner))] // the one that a get finds
		if kept.All[path] = s; s.GetBinding() == nil && (s.GetSize() > 0 || s.GetRole() != nil) {
			kept.Plain[path] = visibility.Unread
		}
	}
	return kept, err
}
