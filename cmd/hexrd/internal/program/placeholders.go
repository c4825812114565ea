package program

import (
	"cmp"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

// frontVariables returns all variables that lead an identity to the front, whose base URL is base.
func (cfg *Config) frontVariables(front *broker.FrontConfig, base string, secrets agentSecrets) map[string]string {
	vars := cfg.brokerVariables(base, secrets)
	maps.Copy(vars, databaseURLs(front, secrets, ""))
	cfg.warnOfOtherServers(secrets)
	outer := strings.Split(os.Getenv(variablesEnv), ",") // set by an outer `hexrd run`, not by the user
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		if !slices.Contains(outer, name) {
			cfg.sayReplaced(name, vars[name])
		}
	}
	return vars
}

// warnOfOtherServers warns of keys that go to a public service, although the agent or the shell names another server for them.
func (cfg *Config) warnOfOtherServers(secrets agentSecrets) {
	stored := func(name string) string { return secrets.plain[name] }
	for _, key := range secrets.brokered {
		if err := presets.Misdirected(key.GetBinding(), stored, os.Getenv); err != nil && key.GetRole() == nil {
			cfg.say("warning: %s %v", key.GetPath(), err)
		}
	}
}

// brokerVariables returns the placeholders that the program gets in place of brokered keys, and the base URLs that lead the
// clients of well-known services to the front.
func (cfg *Config) brokerVariables(front string, secrets agentSecrets) map[string]string {
	vars := map[string]string{}
	var needProxy []string
	for _, preset := range presets.All {
		if path := cfg.chooseKey(preset, secrets); path != "" {
			maps.Copy(vars, cfg.presetVariables(preset, front+cfg.defaultKey(preset, path, secrets), path, secrets.plain))
			if len(preset.Base.Variables) == 0 {
				needProxy = append(needProxy, preset.Name)
			}
		}
	}
	if cfg.DevDir != "" && len(needProxy) > 0 && !cfg.Proxy {
		cfg.say("the API clients of %s get placeholders, and reach the broker only with --proxy", strings.Join(needProxy, ", "))
	}
	for name, path := range secrets.chosen {
		bound := secrets.all[path].GetBinding()
		if targets.Database(bound) != nil {
			continue
		}
		vars[name] = broker.Placeholder(path)
		routed := endpointVariables(front, name, bound, secrets.plain)
		maps.Copy(vars, routed)
		if _, preset := broker.FindPreset(bound.GetService()); !preset && len(routed) == 0 && !cfg.Proxy {
			cfg.say("%s is a placeholder, and requests with it reach the broker only with --proxy", name)
		}
	}
	return vars
}

// defaultKey returns a segment for a service's base URL that makes the front use the key at path, whatever key a request carries.
// A service needs one if its clients prefer a shared variable, which must keep its value.
func (cfg *Config) defaultKey(preset presets.Service, path string, secrets agentSecrets) string {
	if secrets.chosen[preset.Shared] != "" || cmp.Or(secrets.plain[preset.Shared], os.Getenv(preset.Shared)) == "" {
		return ""
	}
	cfg.say("requests to %s use the brokered %s instead of %s, which the program can read", preset.Name, path, preset.Shared)
	return "/" + broker.Placeholder(path)
}

// chooseKey returns the path of the brokered key that the program uses for a service; empty: none. If the agent has several,
// the one that is named for the service's variable wins, or else the first.
func (cfg *Config) chooseKey(preset presets.Service, secrets agentSecrets) string {
	var keys []string
	for _, s := range secrets.brokered {
		if s.GetBinding().GetService() == preset.Name {
			keys = append(keys, s.GetPath())
		}
	}
	if len(keys) == 0 {
		return ""
	}
	name := preset.Keys[0]
	if _, readable := secrets.plain[name]; readable {
		cfg.say("%s is a key that the program can read, and not the brokered %s: choose with --env %[1]s=PATH", name, keys[0])
		return ""
	}
	chosen := cmp.Or(secrets.chosen[name], keys[0])
	for _, other := range keys {
		bothNamed := secrets.chosen[name] != "" && secrets.chosen[other] == other // each is in the variable of its own name
		if other != chosen && !bothNamed && !slices.Contains(cfg.Env, name+"="+chosen) {
			cfg.say("%s comes from the secret %s, and not from %s: choose with --env %[1]s=PATH", name, chosen, other)
		}
	}
	if !slices.Contains(keys, chosen) { // a key that is bound to other targets
		return ""
	}
	return chosen
}

// presetVariables returns a service's variables for the key at path. It leaves alone those that the program has from plain secrets.
func (cfg *Config) presetVariables(preset presets.Service, front, path string, plain map[string]string) map[string]string {
	key := preset.Keys[0]
	if own := preset.OwnBase(func(name string) string { return plain[name] }); own != "" {
		cfg.say("the server in the agent's %s gets a placeholder for %s, because that key is only for %s. If the "+
			"URL is outdated, delete that secret; otherwise import the key and the URL from one file", own, key, preset.Targets[0].GetHost())
		preset.Base.Variables = nil
	}
	vars := broker.Preset{KeyVars: preset.Keys, BaseVars: preset.Base.Variables, BasePath: preset.Base.Path, Targets: preset.Targets}.Variables(front, path)
	for _, name := range preset.Base.Variables { // the program builds its requests on the path that it had
		if route, ok := preset.Route(cmp.Or(plain[name], os.Getenv(name))); ok {
			vars[name] = front + route
		}
	}
	for _, name := range preset.Keys {
		if _, readable := plain[name]; readable { // such as GH_TOKEN beside GITHUB_TOKEN
			cfg.say("%s is a key that the program can read, and not the brokered %s", name, path)
			delete(vars, name)
		}
	}
	return vars
}

// endpointVariables leads the clients of Azure OpenAI or of a gateway to the front. It returns the base URL variables to replace
// for the brokered key in a variable. They come from plain, and only those on a server that the key is bound to change.
func endpointVariables(front, variable string, bound *hexrv1.Binding, plain map[string]string) map[string]string {
	vars := map[string]string{}
	service, _ := presets.Of(variable)
	for _, name := range service.Base.Variables {
		if u, err := url.Parse(plain[name]); err == nil && targets.Reaches(bound, plain[name]) {
			vars[name] = front + "/" + strings.ToLower(u.Host) + plain[name][len("https://"+u.Host):]
		}
	}
	return vars
}
