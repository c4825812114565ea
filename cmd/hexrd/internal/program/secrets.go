package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
)

// variableName matches the paths of secrets that a program gets as variables automatically, in the dev cluster only. Elsewhere
// Config.Env must name each one, because a provisioner could put a variable that runs code, such as PYTHONSTARTUP.
var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// maxVariable is about as long as Linux lets a variable be, with its name.
const maxVariable = 128<<10 - 2

// agentSecrets are what a program gets.
type agentSecrets struct {
	devAgent  hexrv1.ID         // whose they are; only set in the dev cluster
	plain     map[string]string // values, by variable
	chosen    map[string]string // paths of brokered secrets, by variable; no variable is in both
	brokered  []*hexrv1.SecretInfo
	all       map[string]*hexrv1.SecretInfo // what a get would find, by path
	undeleted map[string]*hexrv1.SecretInfo // the same, if deleted secrets hid no others
}

// sayReplaced tells the user if the program gets another value for a variable than this process has.
func (cfg *Config) sayReplaced(name, value string) {
	if set, isSet := os.LookupEnv(name); !isSet || set == value {
		return
	}
	if strings.HasPrefix(value, hexrv1.PlaceholderMark) { // another key would still be sent to the broker
		cfg.say("%s was already set, but the program uses the key stored in hexrd. To change that key, use `hexrd run --import FILE -- true`", name)
		return
	}
	names := []string{name}
	for _, p := range broker.Presets {
		if slices.Contains(p.BaseVars, name) { // libraries differ in which one they prefer, and the other would lead to the service
			names = p.BaseVars
		}
	}
	cfg.say("%s was already set, but the program gets the value stored in hexrd. To override it, use `hexrd run -- env %s=... COMMAND`", name, strings.Join(names, "=... "))
}

// list fills all and undeleted.
func (s *agentSecrets) list(ctx context.Context, c *client.Client) error {
	s.all, s.undeleted = map[string]*hexrv1.SecretInfo{}, map[string]*hexrv1.SecretInfo{}
	// A path comes once for each scope, the narrowest first. A get finds the first that a provisioner put, or else the first.
	resolve := func(found map[string]*hexrv1.SecretInfo, info *hexrv1.SecretInfo) {
		if first := found[info.GetPath()]; first == nil || info.GetByProvisioner() && !first.GetByProvisioner() {
			found[info.GetPath()] = info
		}
	}
	infos, err := listAll(ctx, c)
	if errors.Is(err, client.ErrInvalid) { // all other classes must name a scope
		return usageError(errors.New("only an agent can run a program: check your identity with `hexrd whoami`"))
	}
	if err != nil {
		return err
	}
	for _, info := range infos {
		if preset, ok := broker.FindPreset(info.GetRole().GetProvider()); ok { // a cloud role in place of a key
			info.Binding = preset.Binding()
		}
		if info.GetOnlyBinding() {
			continue
		}
		if resolve(s.all, info); info.GetDeletedAt() == nil {
			resolve(s.undeleted, info)
		}
	}
	return nil
}

// Stored is what an agent has in the dev cluster.
type Stored struct {
	Agent hexrv1.ID
	All   map[string]*hexrv1.SecretInfo // what a get would find, by path
	Plain map[string]string             // the values that its programs get, by variable
}

// ReadStored lists the agent's secrets, and reads the plain ones that a program gets as variables.
func ReadStored(ctx context.Context, c *client.Client, devDir string) (Stored, error) {
	r := &role{client: c}
	err := (&Config{DevDir: devDir, Log: io.Discard}).readRoles(ctx, roles{r})
	return Stored{r.secrets.devAgent, r.secrets.all, r.secrets.plain}, err
}

// readRoles fills in the secrets of each role. All roles get the same plain variables.
func (cfg *Config) readRoles(ctx context.Context, rs roles) (err error) {
	plain := map[string]string{}
	for _, r := range rs {
		if r.secrets, err = cfg.listSecrets(ctx, r.client); err != nil {
			return err
		}
		r.secrets.plain = plain
	}
	if err := cfg.checkEnv(rs); err != nil {
		return err
	}
	if len(cfg.Only) > 0 {
		if err := cfg.restrict(rs); err != nil {
			return err
		}
	}
	paths, err := cfg.sharedVariables(rs)
	if err != nil {
		return err
	}
	return cfg.readValues(ctx, rs, paths, plain)
}

// listSecrets finds out which secrets an identity has. It reads no values.
func (cfg *Config) listSecrets(ctx context.Context, c *client.Client) (agentSecrets, error) {
	s := agentSecrets{chosen: map[string]string{}}
	if err := s.list(ctx, c); err != nil {
		return s, err
	}
	if cfg.DevDir != "" { // after the list, which gives a refused agent its audit row
		who, err := whoAmI(ctx, c)
		if err != nil {
			return s, err
		}
		s.devAgent = hexrv1.SplitID(who.GetTakenFor())
	}
	for _, path := range slices.Sorted(maps.Keys(s.all)) {
		if info := s.all[path]; info.GetDeletedAt() != nil {
			if s.undeleted[path] != nil {
				cfg.say("the program can't use %s, because a deleted secret hides it. Whoever deleted that "+
					"secret can remove it with `hexrd destroy %[1]s --all --scope '%s'`", path, info.GetScope())
			}
			delete(s.all, path)
		}
	}
	return s, nil
}

// checkEnv checks that each entry of Config.Env names a variable and a secret.
func (cfg *Config) checkEnv(rs roles) error {
	for _, e := range cfg.Env {
		name, path, ok := strings.Cut(e, "=")
		if !ok || name == "" || path == "" {
			return usageError(errors.New("--env: use NAME=PATH; for a .env file, use --import"))
		}
		if !rs.have(path) { // it may be a key, written as for Docker: a get would put that into the audit for good
			return fmt.Errorf("--env %s: the secret is %w. Use a path from `hexrd list` after the =, or "+
				"set a literal value with `hexrd run -- env %[1]s=VALUE COMMAND`", name, client.ErrNotFound)
		}
	}
	return nil
}

// namedVariables returns the paths of Config.Env, by variable.
func (cfg *Config) namedVariables() map[string]string {
	paths := map[string]string{}
	for _, e := range cfg.Env {
		name, path, _ := strings.Cut(e, "=")
		paths[name] = path
	}
	return paths
}

// chooseVariables fills s.brokered and s.chosen, and returns the paths of the plain secrets, by variable.
func (cfg *Config) chooseVariables(s *agentSecrets) map[string]string {
	paths := map[string]string{}
	for _, path := range slices.Sorted(maps.Keys(s.all)) {
		info := s.all[path]
		if info.GetBinding() != nil {
			s.brokered = append(s.brokered, info)
		}
		if cfg.DevDir != "" && info.GetRole() == nil && variableName.MatchString(path) { // a cloud role has no value
			paths[path] = path
		}
	}
	maps.Copy(paths, cfg.namedVariables())
	for name, path := range paths {
		switch key := s.all[path]; {
		case key == nil: // only another role has it
			delete(paths, name)
		case key.GetBinding() != nil:
			if key.GetDestroyed() {
				cfg.say("requests with %s will fail, since its current version was destroyed", name)
			}
			s.chosen[name] = path
			delete(paths, name)
		}
	}
	return paths
}

// readValues reads the secret of each variable in paths into values. A variable that the user did not name is left out if the
// program can't have it.
func (cfg *Config) readValues(ctx context.Context, rs roles, paths, values map[string]string) error {
	if len(paths) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(paths))
	var asked []string
	for _, name := range names {
		asked = append(asked, paths[name])
	}
	results, err := getAll(ctx, cmp.Or(rs.main(), rs[0]).client, asked)
	if err != nil {
		return err
	}
	for i, r := range results {
		name := names[i]
		named := slices.Contains(cfg.Env, name+"="+paths[name])
		if errors.Is(r.Err, client.ErrNotFound) && !named {
			cfg.say("the current version of %s was destroyed: the program may inherit this shell's value instead", name)
			continue
		}
		if r.Err != nil {
			return fmt.Errorf("%s: %w", name, r.Err)
		}
		if scope := rs.sharedScope(paths[name]); scope != "" && r.Secret.Scope != scope {
			return fmt.Errorf("%s: a secret in another scope has just replaced the one that the roles shared: run the command again", name)
		}
		text := r.Secret.Text()
		switch {
		case !strings.ContainsRune(text, 0) && len(name)+len(text) < maxVariable:
			values[name] = text
			cfg.sayReplaced(name, text)
		case named:
			return fmt.Errorf("%s: an environment variable cannot hold a zero byte or a value of 128 KiB: use --file", name)
		default:
			cfg.say("the program does not get %s, because an environment variable cannot hold a zero byte or 128 KiB. It can read the secret with hexr.vault", name)
		}
	}
	return nil
}
