package program

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"strings"
	"sync"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// BrokerEnv names the broker's socket.
const BrokerEnv = "HEXR_BROKER"

// openFront leads the program through the broker, if there are secrets or a proxy for it.
func (a *Access) openFront(ctx context.Context, cfg *Config, c *client.Client, secrets agentSecrets) error {
	if len(secrets.brokered) == 0 && !cfg.Proxy {
		return nil
	}
	socket, err := cfg.brokerSocket(ctx, c, cfg.Proxy || secrets.needBroker())
	if err != nil || socket == "" {
		return err
	}
	f, err := startFront(ctx, cfg, socket, secrets)
	if err != nil {
		return err
	}
	a.closers = append(a.closers, f.close)
	maps.Copy(a.vars, f.vars)
	return nil
}

// brokerSocket is the one that is named, or that of the agent's tenant in a dev cluster; or empty, if there is none and none is needed.
func (cfg *Config) brokerSocket(ctx context.Context, c *client.Client, needed bool) (string, error) {
	switch {
	case cfg.Broker != "" || cfg.DevDir == "" && !needed:
		return cfg.Broker, nil
	case cfg.DevDir == "":
		return "", usageError(fmt.Errorf("this agent has secrets that only a broker may use: set %s to the socket of `hexrd broker`", BrokerEnv))
	}
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return "", err
	}
	_, rest, ok := strings.Cut(who.GetTakenFor(), "/agent/")
	if !ok {
		return "", usageError(fmt.Errorf("this is %s: brokers work for agents alone", who.GetSpiffeId()))
	}
	control, err := dev.Find(ctx, cfg.DevDir)
	if err != nil {
		return "", err
	}
	tenant, _, _ := strings.Cut(rest, "/")
	return control.Broker(ctx, tenant)
}

// front serves the program that it is made for.
type front struct {
	vars    map[string]string
	dir     string // for the proxy's CA; or empty
	end     context.CancelFunc
	serving sync.WaitGroup
}

func startFront(ctx context.Context, cfg *Config, socket string, secrets agentSecrets) (*front, error) {
	ctx, end := context.WithCancel(context.WithoutCancel(ctx))
	f := &front{end: end}
	served := broker.FrontConfig{
		Key: strings.ToLower(rand.Text()), Broker: cfg.BrokerID, Token: cfg.Token,
		Dial: func(ctx context.Context) (net.Conn, error) { return (&net.Dialer{}).DialContext(ctx, "unix", socket) },
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		end()
		return nil, err
	}
	f.vars = cfg.secretVariables("http://"+l.Addr().String()+"/"+served.Key, secrets)
	direct := "127.0.0.1,localhost" // the front itself needs no proxy
	if cfg.Proxy {
		if served.Tunnels, err = f.becomeProxy(l.Addr().String(), served.Key, secrets.brokered, cfg.DenyOthers); err != nil {
			f.close()
			return nil, errors.Join(err, l.Close())
		}
	} else if before := cmp.Or(secrets.plain["no_proxy"], secrets.plain["NO_PROXY"], os.Getenv("no_proxy"), os.Getenv("NO_PROXY")); before != "" {
		direct += "," + before
	}
	f.vars["NO_PROXY"], f.vars["no_proxy"] = direct, direct
	f.serving.Go(func() { _ = broker.NewFront(served).Serve(ctx, l) })
	return f, nil
}

func (f *front) close() {
	f.end()
	f.serving.Wait()
	if f.dir != "" {
		_ = os.RemoveAll(f.dir)
	}
}

// secretVariables are those of the presets, and of Config.Env, which comes first.
func (cfg *Config) secretVariables(base string, secrets agentSecrets) map[string]string {
	vars, used := map[string]string{}, map[string]string{}
	for _, s := range secrets.brokered {
		preset, ok := broker.FindPreset(s.GetBinding().GetService())
		if !ok {
			continue
		}
		name := preset.KeyVars[0]
		if chosen := secrets.chosen[name]; chosen != "" && chosen != s.GetPath() {
			continue
		}
		if _, plain := secrets.plain[name]; plain && secrets.chosen[name] == "" {
			cfg.say("%s is a key that the program can read, and not the brokered %s: choose with --env %[1]s=PATH", name, s.GetPath())
			continue
		}
		if other := used[name]; other != "" && other != s.GetPath() {
			cfg.say("%s is %s, and not %s: choose with --env %[1]s=PATH", name, other, s.GetPath())
			continue
		}
		used[name] = s.GetPath()
		if cfg.DevDir != "" && len(preset.BaseVars) == 0 && !cfg.Proxy {
			cfg.say("%s is a placeholder, and clients of %s reach the broker only with --proxy", name, preset.Name)
		}
		if own := secrets.ownBase(preset); own != "" {
			cfg.say("the server in the agent's %s gets a placeholder for %s: that key is for %s alone", own, name, preset.Targets[0].GetHost())
			preset.BaseVars = nil
		}
		maps.Copy(vars, preset.Variables(base, s.GetPath()))
	}
	for name, path := range secrets.chosen {
		vars[name] = broker.Placeholder(path)
	}
	for name, value := range vars {
		cfg.sayReplaced(name, value)
	}
	return vars
}
