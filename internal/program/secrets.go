package program

import (
	"context"
	"errors"
	"fmt"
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
	plain     map[string]string // values by variable
	chosen    map[string]string // paths of brokered secrets by variable, from Config.Env or variables
	brokered  []*hexrv1.SecretInfo
	all       map[string]*hexrv1.SecretInfo // what a get would find, by path
	undeleted map[string]*hexrv1.SecretInfo // the same, if deleted secrets hid no others
}

// findBrokered returns the brokered secret at a path, or nil.
func (s agentSecrets) findBrokered(path string) *hexrv1.SecretInfo {
	if info := s.all[path]; info.GetBinding() != nil {
		return info
	}
	return nil
}

// ownBase names the variable that leads a service's clients to a gateway or a local model; empty: there is none. A URL that names
// the service doesn't count. That is the service's own URL, or the one that an outer `hexrd run` set.
func ownBase(p broker.Preset, getenv func(string) string) string {
	for _, name := range p.BaseVars {
		if base := getenv(name); base != "" && !strings.Contains(base+"/", "/"+p.Targets[0].GetHost()+"/") {
			return name
		}
	}
	return ""
}

// sayReplaced tells the user if the program gets another value for a variable than this process has.
func (cfg *Config) sayReplaced(name, value string) {
	if set, isSet := os.LookupEnv(name); !isSet || set == value {
		return
	}
	names := []string{name}
	for _, p := range broker.Presets {
		if slices.Contains(p.BaseVars, name) { // libraries differ in which one they prefer, and the other would lead to the service
			names = p.BaseVars
		}
	}
	cfg.say("%s was set to something else, and the program gets what hexrd has. `hexrd run -- env %s=... COMMAND` sets another value", name, strings.Join(names, "=... "))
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
	for info, err := range c.List(ctx, client.ListOptions{PageSize: 1000, IncludeDeleted: true}) {
		if err != nil {
			return err
		}
		if preset, ok := broker.FindPreset(info.GetRole().GetProvider()); ok { // a cloud role in place of a key
			info.Binding = preset.Binding()
		}
		if resolve(s.all, info); info.GetDeletedAt() == nil {
			resolve(s.undeleted, info)
		}
	}
	return nil
}

// readSecrets lists the agent's brokered secrets, and reads the plain ones of Config.Env.
func (cfg *Config) readSecrets(ctx context.Context, c *client.Client) (agentSecrets, error) {
	s := agentSecrets{plain: map[string]string{}, chosen: map[string]string{}}
	if err := s.list(ctx, c); err != nil {
		return s, err
	}
	var variables []string // NAME=PATH of secrets whose paths are names of variables
	for _, path := range slices.Sorted(maps.Keys(s.all)) {
		info := s.all[path]
		if info.GetDeletedAt() != nil {
			if s.undeleted[path] != nil {
				cfg.say("the program can't use %s, since a deleted secret hides it. Whoever deleted that removes it with "+
					"`hexrd destroy %[1]s --all --scope '%s'`", path, info.GetScope())
			}
			delete(s.all, path)
			continue
		}
		if info.GetBinding() != nil {
			s.brokered = append(s.brokered, info)
		}
		if info.GetRole() == nil && variableName.MatchString(info.GetPath()) { // a role has no value
			variables = append(variables, info.GetPath()+"="+info.GetPath())
		}
	}
	envs := cfg.Env
	if cfg.DevDir != "" {
		envs = append(variables, envs...)
	}
	var names, paths []string
	for _, e := range envs {
		name, path, ok := strings.Cut(e, "=")
		if !ok || name == "" || path == "" {
			return s, usageError(errors.New("--env: use NAME=PATH"))
		}
		if key := s.findBrokered(path); key != nil {
			if key.GetDestroyed() {
				cfg.say("requests with %s will fail, since its current version was destroyed", name)
			}
			s.chosen[name] = path
			continue
		}
		delete(s.chosen, name) // the last one for a name counts
		names, paths = append(names, name), append(paths, path)
	}
	if len(paths) == 0 {
		return s, nil
	}
	results, err := c.BatchGet(ctx, paths, "")
	if err != nil {
		return s, err
	}
	for i, r := range results {
		named := slices.Contains(cfg.Env, names[i]+"="+paths[i])
		if errors.Is(r.Err, client.ErrNotFound) && !named {
			cfg.say("the current version of %s was destroyed: the program may get what this shell has instead", names[i])
			continue
		}
		if r.Err != nil {
			return s, fmt.Errorf("%s: %w", names[i], r.Err)
		}
		text := r.Secret.Text()
		switch {
		case !strings.ContainsRune(text, 0) && len(names[i])+len(text) < maxVariable:
			s.plain[names[i]] = text
			cfg.sayReplaced(names[i], text)
		case named:
			return s, fmt.Errorf("%s: no environment has room for a zero byte, or for a value of 128 KiB: use --file", names[i])
		default:
			cfg.say("the program does not get %s as a variable, since no environment has room for a zero byte, or for 128 KiB. It can read it with hexr.vault", names[i])
		}
	}
	return s, nil
}
