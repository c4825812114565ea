package program

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net"
	"os"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// BrokerEnv names the broker's socket.
const BrokerEnv = "HEXR_BROKER"

// openFront leads the program through the broker, if there are secrets or a proxy for it.
func (a *Access) openFront(ctx context.Context, cfg *Config) error {
	if len(a.roles.brokered()) == 0 && !cfg.Proxy {
		return nil
	}
	if cfg.Broker == "" && cfg.DevDir == "" {
		return cfg.withoutBroker(a.roles)
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if err := a.startFront(ctx, cfg, l); err != nil {
		return errors.Join(err, l.Close())
	}
	return nil
}

// withoutBroker refuses a run that asks for a broker. Any other run only gets a warning: a provisioner who puts a brokered key for a
// whole tenant must not stop the programs that never use it.
func (cfg *Config) withoutBroker(rs roles) error {
	const remedy = "set " + BrokerEnv + " to the socket of `hexrd broker`"
	if cfg.Proxy || slices.ContainsFunc(rs, func(r *role) bool { return len(r.secrets.chosen) > 0 }) {
		return usageError(errors.New("--proxy, and --env with a brokered key, need a broker: " + remedy))
	}
	keys := rs.brokered()
	// A cloud role is of use without a broker too, since hexr_llm exchanges its tokens itself.
	if i := slices.IndexFunc(keys, func(s *hexrv1.SecretInfo) bool { return s.GetRole() == nil }); i >= 0 {
		cfg.say("the program can't use brokered keys such as %s: %s", keys[i].GetPath(), remedy)
	}
	return nil
}

// brokerSocket is the one that is named, or that of the agent's tenant in the dev cluster.
func (cfg *Config) brokerSocket(ctx context.Context, tenant string) (string, error) {
	if cfg.Broker != "" {
		return cfg.Broker, nil
	}
	control, err := dev.Find(ctx, cfg.DevDir)
	if err != nil {
		return "", err
	}
	return control.Broker(ctx, tenant)
}

// frontFor says how the front sends a role's requests to its broker.
func (cfg *Config) frontFor(ctx context.Context, r *role) (broker.FrontConfig, error) {
	socket, err := cfg.brokerSocket(ctx, r.secrets.devAgent.Tenant)
	front := broker.FrontConfig{
		Broker: cfg.BrokerID, Token: r.token,
		Dial: func(ctx context.Context) (net.Conn, error) { return unixsocket.Dial(ctx, socket) },
	}
	if len(cfg.Only) > 0 {
		front.Allow = r.secrets.allowListed
	}
	return front, err
}

// startFront serves the program on l, and sets the variables that lead there.
func (a *Access) startFront(ctx context.Context, cfg *Config, l net.Listener) error {
	front, err := cfg.frontFor(ctx, cmp.Or(a.roles.main(), a.roles[0]))
	if err != nil {
		return err
	}
	front.Key = strings.ToLower(rand.Text())
	if err := a.openDatabases(ctx, &front); err != nil {
		return err
	}
	base, secrets := "http://"+l.Addr().String()+"/"+front.Key, a.roles[0].secrets
	if len(a.roles) == 1 {
		maps.Copy(a.vars, cfg.frontVariables(&front, base, secrets))
	} else if err := a.routeRoles(ctx, cfg, &front, base); err != nil {
		return err
	}
	direct := "127.0.0.1,localhost" // the front itself needs no proxy
	if cfg.Proxy {
		if front.Tunnels, err = a.becomeProxy(l.Addr().String(), front.Key, a.roles.brokered(), cfg.DenyOthers); err != nil {
			return err
		}
		if cmp.Or(os.Getenv("HTTPS_PROXY"), os.Getenv("https_proxy"), secrets.plain["HTTPS_PROXY"], secrets.plain["https_proxy"]) != "" {
			cfg.say("with --proxy, your existing HTTPS_PROXY and NO_PROXY are ignored")
		}
	} else if before := cmp.Or(secrets.plain["no_proxy"], secrets.plain["NO_PROXY"], os.Getenv("no_proxy"), os.Getenv("NO_PROXY")); before == "*" {
		direct = before // curl understands it only alone
	} else if before != "" {
		direct += "," + before
	}
	a.vars["NO_PROXY"], a.vars["no_proxy"] = direct, direct
	if a.roles.main() != nil { // git names no role
		if err := a.routeGit(cfg, &front, l.Addr().String()); err != nil {
			return err
		}
	}
	a.life.run(func(ctx context.Context) { _ = broker.NewFront(front).Serve(ctx, l) })
	return nil
}
