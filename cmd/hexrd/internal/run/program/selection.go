package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/egress"
)

// agentSecrets are what a program gets.
type agentSecrets struct {
	plain    map[string]string // values, by variable
	chosen   map[string]string // paths of brokered secrets, by variable; no variable is in both
	brokered []*hexrv1.SecretInfo
	hidden   []*hexrv1.SecretInfo          // also the brokered secrets that the program does not get
	all      map[string]*hexrv1.SecretInfo // what a get would find, by path
	named    map[string]string             // the paths that the user asked for, by variable
}

// selection decides which secrets become which variables.
type selection struct {
	*notice.Log
	roles roles
	named map[string]string // the paths of Config.Env and Config.Only, by variable
	names []string          // Config.Names
	inDev bool
}

// readSecrets fills in the secrets of each role. All roles get the same plain variables.
func readSecrets(ctx context.Context, cfg *Config, rs roles, log *notice.Log) (err error) {
	sel, plain := selection{Log: log, roles: rs, named: map[string]string{}, names: cfg.Names, inDev: cfg.DevDir != ""}, map[string]string{}
	for _, r := range rs {
		r.secrets = agentSecrets{plain: plain, named: sel.named, chosen: map[string]string{}}
		if r.secrets.all, r.secrets.hidden, err = calls.ListOwn(ctx, r.client, log); err != nil {
			return err
		}
		if sel.inDev { // after the list, which gives a refused agent its audit row
			if err := r.identify(ctx); err != nil {
				return err
			}
		}
	}
	if err := sel.parseEnv(cfg.Env); err != nil {
		return err
	}
	if len(cfg.Only) > 0 {
		if err := sel.restrict(cfg.Only); err != nil {
			return err
		}
	}
	paths, err := sel.sharedVariables()
	if err != nil {
		return err
	}
	return sel.readValues(ctx, paths, plain)
}

// parseEnv fills named from Config.Env. Each entry must name a variable and a secret.
func (sel selection) parseEnv(env []string) error {
	for _, e := range env {
		name, path, ok := strings.Cut(e, "=")
		if !ok || name == "" || path == "" {
			return exit.Usagef("--env: use NAME=PATH; for a .env file, use --env-names or --import")
		}
		if !sel.roles.have(path) { // it may be a key, written as for Docker: a get would put that into the audit for good
			return fmt.Errorf("--env %s: the secret is %w. Use a path from `hexrd list` after the =, or "+
				"set a literal value with `hexrd run -- env %[1]s=VALUE COMMAND`", name, client.ErrNotFound)
		}
		sel.named[name] = path
	}
	return nil
}

// sharedVariables returns the paths of the plain secrets that the program gets, by variable. All roles can read the environment,
// so it holds only secrets that they share.
func (sel selection) sharedVariables() (map[string]string, error) {
	shared, private, missed := map[string]string{}, map[string]bool{}, false
	for _, r := range sel.roles {
		for name, path := range sel.chooseVariables(&r.secrets) {
			switch {
			case sel.roles.share(path):
				shared[name] = path
			case sel.named[name] != "":
				return nil, errNotShared("variable", name)
			default:
				private[name], missed = true, missed || sel.expects(name, r.secrets.all[path].GetScope())
				disinherit(name)
			}
		}
	}
	if missed {
		sel.Say("not in the environment, because the roles do not share them: %s. A role reads its own secrets with hexr.vault",
			strings.Join(slices.Sorted(maps.Keys(private)), ", "))
	}
	return shared, nil
}

// expects reports whether a program has reason to look for a secret of this scope in a variable: the user listed it, or the program
// would have had it without roles.
func (sel selection) expects(name, scope string) bool {
	return slices.Contains(sel.names, name) || os.Getenv(name) != "" || strings.HasSuffix(scope, "/*") || strings.HasSuffix(scope, "/main")
}

// chooseVariables fills s.brokered and s.chosen, and returns the paths of the plain secrets, by variable. Outside the dev
// cluster the user must name each one, because a provisioner could put a variable that runs code, such as PYTHONSTARTUP.
func (sel selection) chooseVariables(s *agentSecrets) map[string]string {
	paths := s.findNames(sel.names)
	for _, path := range slices.Sorted(maps.Keys(s.all)) {
		info := s.all[path]
		if info.GetBinding() != nil {
			s.brokered = append(s.brokered, info)
		}
		if sel.inDev && info.GetRole() == nil && environ.IsName(path) { // a cloud role has no value
			paths[path] = path
		}
	}
	maps.Copy(paths, sel.named)
	for name, path := range paths {
		switch key := s.all[path]; {
		case key == nil: // only another role has it
			delete(paths, name)
		case key.GetBinding() != nil:
			if key.GetDestroyed() {
				sel.Say("requests with %s will fail, since its current version was destroyed", name)
			}
			s.chosen[name] = path
			delete(paths, name)
		}
	}
	return paths
}

// readValues reads the secret of each variable in paths into values. A variable that the user did not name is left out if the
// program can't have it.
func (sel selection) readValues(ctx context.Context, paths, values map[string]string) error {
	names := slices.Sorted(maps.Keys(paths))
	var asked []string
	for _, name := range names {
		asked = append(asked, paths[name])
	}
	results, err := calls.GetAll(ctx, cmp.Or(sel.roles.main(), sel.roles[0]).client, asked)
	if err != nil {
		return err
	}
	for i, r := range results {
		name := names[i]
		named := sel.named[name] != "" || slices.Contains(sel.names, name)
		if errors.Is(r.Err, client.ErrNotFound) && !named {
			sel.Say("the current version of %s was destroyed: the program may inherit this shell's value instead", name)
			continue
		}
		if r.Err != nil {
			return fmt.Errorf("%s: %w", name, r.Err)
		}
		if scope := sel.roles.sharedScope(paths[name]); scope != "" && r.Secret.Scope != scope {
			return fmt.Errorf("%s: a secret in another scope has just replaced the one that the roles shared: run the command again", name)
		}
		text := r.Secret.Text()
		switch {
		case environ.CanHold(name, text):
			values[name] = text
			sayReplaced(sel.Log, name, text)
		case named:
			return fmt.Errorf("%s: an environment variable cannot hold a zero byte or a value of 128 KiB: use --file", name)
		default:
			sel.Say("the program does not get %s, because an environment variable cannot hold a zero byte or 128 KiB. It can read the secret with hexr.vault", name)
		}
	}
	return nil
}

// sayReplaced tells the user if the program gets another value for a variable than this process has.
func sayReplaced(n *notice.Log, name, value string) {
	if set, isSet := os.LookupEnv(name); !isSet || set == value {
		return
	}
	if targets.IsPlaceholder(value) { // another key would still be sent to the broker
		n.Say("%s was already set, but the program uses the key stored in hexrd. To change that key, use `hexrd run --import FILE -- true`", name)
		return
	}
	if slices.Contains(egress.Variables, name) {
		n.Say("%s is also stored in hexrd. --proxy and the dev broker use your shell's value, and the program's other connections the stored one", name)
		return
	}
	names := []string{name}
	for _, p := range broker.Presets {
		if slices.Contains(p.BaseVars, name) { // libraries differ in which one they prefer, and the other would lead to the service
			names = p.BaseVars
		}
	}
	n.Say("%s was already set, but the program gets the value stored in hexrd. To override it, use `hexrd run -- env %s=... COMMAND`", name, strings.Join(names, "=... "))
}
