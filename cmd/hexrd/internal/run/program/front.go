package program

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"net"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// front sets up the program's local end of the broker, and the variables that lead there.
type front struct {
	*Access
	broker.FrontConfig
	cfg     *Config
	address string // host:port
	bases   baseURLs
	leads   map[string]*hexrv1.Binding // whose leads the proxy requires, by path

	databaseCert  []byte       // of PostgresTLS, as PEM
	upstreamProxy egress.Proxy // the shell's
}

// openFront leads the program through the broker, if there are secrets or a proxy for it.
func (a *Access) openFront(ctx context.Context, cfg *Config) error {
	if err := a.roles.checkGuessable(cfg.Guessable); err != nil {
		return err
	}
	if len(a.roles.brokered()) == 0 && !cfg.Proxy {
		return nil
	}
	if cfg.Broker == "" && cfg.DevDir == "" {
		return a.withoutBroker(cfg.Proxy)
	}
	l, err := a.life.listen()
	if err != nil {
		return err
	}
	return (&front{Access: a, cfg: cfg, address: l.Addr().String()}).start(ctx, l)
}

// withoutBroker refuses a run that asks for a broker. Any other run only gets a warning: a provisioner who puts a brokered key for a
// whole tenant must not stop the programs that never use it.
func (a *Access) withoutBroker(proxy bool) error {
	remedy := "set " + environ.BrokerEnv + " to the socket of `hexrd broker`"
	if sandbox.Inside() {
		remedy = sandbox.ErrInside.Error()
	}
	if proxy || slices.ContainsFunc(a.roles, func(r *role) bool { return len(r.secrets.chosen) > 0 }) {
		return exit.Usagef("--proxy, and --env with a brokered key, need a broker: %s", remedy)
	}
	keys := a.roles.brokered()
	// A cloud role is of use without a broker too, since hexr_llm exchanges its tokens itself.
	if i := slices.IndexFunc(keys, func(s *hexrv1.SecretInfo) bool { return s.GetRole() == nil }); i >= 0 {
		a.Say("the program can't use brokered keys such as %s: %s", keys[i].GetPath(), remedy)
	}
	return nil
}

// brokerSocket is the one that is named, or that of the agent's tenant in the dev cluster.
func (f *front) brokerSocket(ctx context.Context, tenant string) (string, error) {
	if f.cfg.Broker != "" {
		return f.cfg.Broker, nil
	}
	control, err := dev.Find(ctx, f.cfg.DevDir)
	if err != nil {
		return "", err
	}
	return control.BrokerVia(ctx, tenant, f.upstreamProxy)
}

// routeOf says how the front sends a role's requests to its broker.
func (f *front) routeOf(ctx context.Context, r *role) (broker.FrontConfig, error) {
	socket, err := f.brokerSocket(ctx, r.id.Tenant)
	route := broker.FrontConfig{
		Broker: f.cfg.BrokerID, Token: r.token,
		Dial: func(ctx context.Context) (net.Conn, error) {
			conn, err := unixsocket.Dial(ctx, socket)
			if err != nil { // a dev cluster restarts a broker only when it is asked for one, and the front dials again
				_, _ = f.brokerSocket(ctx, r.id.Tenant)
			}
			return conn, err
		},
	}
	if len(f.cfg.Only) > 0 {
		route.Allow = r.secrets.allowListed
	}
	return route, err
}

// start serves the program on l, and sets the variables that lead there.
func (f *front) start(ctx context.Context, l net.Listener) (err error) {
	f.bases, f.leads = baseURLs{}, map[string]*hexrv1.Binding{}
	f.findUpstreamProxy()
	if f.FrontConfig, err = f.routeOf(ctx, cmp.Or(f.roles.main(), f.roles[0])); err != nil {
		return err
	}
	f.Key, f.Unreplaced = strings.ToLower(rand.Text()), f.warnOfUnreplaced()
	refused := f.preferProxy()
	if err := f.openDatabases(); err != nil {
		return err
	}
	secrets := f.roles[0].secrets
	if len(f.roles) == 1 {
		maps.Copy(f.vars, f.variablesOf(secrets))
	} else if err := f.routeRoles(ctx); err != nil {
		return err
	}
	f.BaseURLs = slices.Collect(maps.Values(f.bases))
	f.withholdBaseURLs(refused)
	f.suitDatabaseClients()
	if f.cfg.Proxy {
		if err := f.becomeProxy(); err != nil {
			return err
		}
		if f.dropsProxy() && secrets.plain["HTTPS_PROXY"]+secrets.plain["https_proxy"] != "" {
			f.Say("--proxy ignores the stored HTTPS_PROXY: to use that proxy, export it in your shell")
		}
	}
	direct := f.noProxy()
	f.vars["NO_PROXY"], f.vars["no_proxy"] = direct, direct
	if err := f.routeGit(); err != nil {
		return err
	}
	if f.cfg.Sandbox != nil {
		f.endpoints = f.listEndpoints()
	}
	f.life.run(func(ctx context.Context) { _ = broker.NewFront(f.FrontConfig).Serve(ctx, l) })
	return nil
}

// warnOfUnreplaced returns FrontConfig.Unreplaced. It names only the program's secrets, since other text may be anything.
func (f *front) warnOfUnreplaced() func(path, host string) {
	brokered := f.roles.brokered()
	return func(path, host string) {
		if slices.ContainsFunc(brokered, func(s *hexrv1.SecretInfo) bool { return s.GetPath() == path }) {
			f.Say("%s got the placeholder for %s in a request's body or path, where the broker does not replace it. If the service "+
				"needs the key there, make it readable with `hexrd put %[2]s --broker none`", host, path)
		}
	}
}

func (f *front) variablesOf(secrets agentSecrets) map[string]string {
	p := placeholders{Log: f.Log, agentSecrets: secrets, front: "http://" + f.address, bases: f.bases, inDev: f.cfg.DevDir != "", proxy: f.cfg.Proxy}
	vars := p.variables(f.databaseURLs(secrets, ""))
	f.requireLeads(secrets.brokered, vars)
	return vars
}
