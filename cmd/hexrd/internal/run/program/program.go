// Package program gives a program what it needs to use its agent's secrets: variables, files in memory, a way through
// the broker, and tokens for clouds. `hexrd run` starts programs with it.
package program

import (
	"cmp"
	"context"
	"io"
	"maps"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/internal/egress"
)

// Config says what a program gets.
type Config struct {
	Env    []string // NAME=PATH: a variable with the value of a secret, or with a placeholder if only brokers may read it
	Names  []string // variables that the program must get, each from the secret of its name
	Files  []string // FILE=PATH: see ParseFiles
	Clouds []string // paths of cloud roles
	Only   []string // the only secrets that the program gets, besides those above

	Imported []string // the .env files that this command has just imported

	Command []string // the program and its arguments

	Proxy       bool // be the program's HTTPS proxy, too
	ProxyChosen bool // the user has set Proxy, so it stays off even if Command needs it
	DenyOthers  bool // the proxy refuses requests without a placeholder
	// Guessable are the paths of secrets whose placeholders the proxy accepts in URLs without their leads.
	Guessable []string
	// Tunnels, if set, makes the proxy's tunnels from the services (HOST:PORT) that keys are bound to.
	Tunnels func(bound []string) (*broker.Tunnels, error)
	// Sandbox, if set, gets the directory with the program's files. It needs Proxy.
	Sandbox *sandbox.Plan

	DevDir   string // directory of the dev cluster; empty: this is another cluster
	Broker   string // the broker's unix socket; empty: that of the dev cluster
	BrokerID string // its SPIFFE ID, if an identity rule makes it a broker

	Dial  func(context.Context) (*client.Client, error)              // as the program's agent
	Token func(ctx context.Context, audience string) (string, error) // a JWT-SVID of the agent, for the broker; nil: the cluster issues it
	Log   io.Writer                                                  // what the user should know, a line each

	// Identities returns the process's identities other than that of Dial and Token. It may be nil.
	Identities func(context.Context) ([]Identity, error)
	Chosen     bool // the user named each identity, so none is unrelated
	Inherited  bool // the identities come from the environment, as in a nested run
}

// Access is what a program has while it runs.
type Access struct {
	*notice.Log
	vars  map[string]string
	life  *lifetime
	roles roles // nil once nothing needs their clients

	brokered, hidden []*hexrv1.SecretInfo
	endpoints        sandbox.Endpoints // only for a sandbox
}

// Open reads the secrets, and starts what has to go on beside the program until Close. ctx bounds Open alone.
func Open(ctx context.Context, cfg Config) (*Access, error) {
	files, err := ParseFiles(cfg.Files)
	if err != nil {
		return nil, err
	}
	c, err := cfg.Dial(ctx)
	if err != nil {
		return nil, err
	}
	renews := len(cfg.Files)+len(cfg.Clouds) > 0 // whether anything needs the client while the program runs
	if cfg.Token == nil {
		cfg.Token, renews = c.BrokerToken, renews || cfg.Broker != ""
	}
	a := &Access{Log: &notice.Log{Writer: cfg.Log}, life: newLifetime(ctx), roles: roles{{client: c, token: cfg.Token}}}
	if err := a.open(ctx, &cfg, files); err != nil {
		a.Close()
		return nil, err
	}
	if !renews {
		a.roles.close()
		a.roles = nil
	}
	return a, nil
}

func (a *Access) open(ctx context.Context, cfg *Config, files *Files) error {
	if err := a.addRoles(ctx, cfg); err != nil {
		return err
	}
	if err := readSecrets(ctx, cfg, a.roles, a.Log); err != nil {
		return err
	}
	if err := a.roles.checkShared(files, cfg.Clouds); err != nil {
		return err
	}
	a.vars = maps.Clone(a.roles[0].secrets.plain)
	delete(a.vars, egress.SavedEnv) // a stored one would choose the proxy of nested runs
	disinherit(rolesEnv)            // an outer run's placeholders do not work at this run's front
	if cfg.Sandbox != nil {
		if err := a.prepareSandbox(cfg, files); err != nil {
			return err
		}
	}
	if err := a.openFront(ctx, cfg); err != nil {
		return err
	}
	if len(cfg.Only) == 0 && cfg.DevDir != "" {
		a.offerImport(cfg.Imported)
	}
	if err := a.openRenewed(ctx, cfg, files); err != nil {
		return err
	}
	a.listVariables()
	a.brokered = a.roles.brokered()
	return a.checkNames(cfg)
}

// openRenewed writes the files and cloud tokens, and keeps them current while the program runs.
func (a *Access) openRenewed(ctx context.Context, cfg *Config, files *Files) error {
	c := cmp.Or(a.roles.main(), a.roles[0]).client
	if len(cfg.Files) > 0 {
		if err := files.start(ctx, a.life, c, cfg.Log); err != nil {
			return err
		}
	}
	if len(cfg.Clouds) > 0 {
		cloud, err := openCloud(ctx, a.life, c, cfg.Clouds, a.roles.sharedScope)
		if err != nil {
			return err
		}
		cloud.set(a.vars)
		a.life.run(func(ctx context.Context) { cloud.renew(ctx, cloudInterval, cfg.Log) })
	}
	return nil
}

// Variables returns what the program gets. They replace those that this process has.
func (a *Access) Variables() map[string]string { return a.vars }

// Brokered returns the secrets that the program can use through the broker.
func (a *Access) Brokered() []*hexrv1.SecretInfo { return a.brokered }

// Wait blocks until ctx ends, or until nothing runs for the program any more. A program with only plain variables needs nothing.
func (a *Access) Wait(ctx context.Context) {
	defer context.AfterFunc(ctx, a.life.end)()
	a.life.tasks.Wait()
}

// Close takes away what Open gave, once the program has ended.
func (a *Access) Close() {
	a.life.close()
	a.roles.close()
}
