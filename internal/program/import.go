package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/dotenv"
)

// importVariables stores the variables of a .env file as secrets of this agent. A service's key becomes a brokered secret if the
// service's clients can be routed through a broker.
func (cfg *Config) importVariables(ctx context.Context, agent *client.Client) error {
	if cfg.DevDir == "" {
		return usageError(errors.New("--import: only in the dev cluster; elsewhere use `hexrd import`, and as a provisioner `hexrd put --broker`"))
	}
	if cfg.Import == "--" {
		return usageError(errors.New("--import needs a file, such as .env"))
	}
	values, err := dotenv.Read(cfg.Import)
	if err != nil {
		return usageError(fmt.Errorf("%w. Nothing was imported", err))
	}
	kept, err := (&Config{DevDir: cfg.DevDir, Log: io.Discard}).readSecrets(ctx, agent)
	if err != nil {
		return err
	}
	id := kept.devAgent
	control, err := dev.Find(ctx, cfg.DevDir)
	if err != nil {
		return err
	}
	provisioner, err := control.Client(ctx, "/hexr/provisioner/"+id.Tenant+"/dev")
	if err != nil {
		return err
	}
	defer func() { _ = provisioner.Close() }()
	var added, replaced, hidden, plain []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value, before := values[name], kept.inherited[name]
		if isOwnVariable(name) {
			cfg.say("%s is left out, since `hexrd run` chooses the cluster and the agent", name)
			continue
		}
		// Nobody can read a brokered key back. So a line that was blanked after the first import must not replace it.
		if cmp.Or(before, kept.all[name].GetBinding()) != nil && (value == "" || strings.Contains(value, hexrv1.PlaceholderMark)) {
			cfg.say("%s stays as it was, since the file has no key for it", name)
			continue
		}
		o := client.PutOptions{Scope: id.Scope(), Binding: cfg.bindingFor(name, before, values)}
		old, readable := kept.plain[name]
		own := kept.all[name].GetScope() == id.Scope() && kept.all[name].GetExpiresAt() == nil
		if readable && own && old == value && o.Binding == nil { // a new version would only push out an older one
			continue
		}
		if before != nil && o.Binding == nil {
			o.Binding = &hexrv1.Binding{} // only a provisioner makes it a plain secret
		}
		put, err := importVariable(ctx, agent, provisioner, name, value, o)
		if o.Binding != nil && before == nil && errors.Is(err, client.ErrInvalid) { // no real key, such as "x"
			if value != "" {
				cfg.say("the program gets %s as it is, since it is no key that a broker can send", name)
			}
			o.Binding = nil
			put, err = importVariable(ctx, agent, provisioner, name, value, o)
		}
		if err != nil {
			return fmt.Errorf("%s: %w; the variables before it in the alphabet were imported", name, err)
		}
		if kept.all[name] == nil {
			added = append(added, name)
		} else if value == "" && old != "" {
			cfg.say("%s is empty now, as in the file. `hexrd dev exec %s/%s -- hexrd versions %[1]s` lists the values before", name, id.Tenant, id.Agent)
		} else if !readable || old != value { // it can't compare brokered keys
			replaced = append(replaced, name)
		}
		if put.GetBinding() != nil {
			hidden = append(hidden, name)
		} else {
			plain = append(plain, name)
		}
	}
	cfg.say("imported %s for the agent %s/%s", cfg.Import, id.Tenant, id.Agent)
	if len(added) > 0 {
		cfg.say("that added %s", strings.Join(added, ", "))
	}
	if len(replaced) > 0 {
		cfg.say("that replaced its %s", strings.Join(replaced, ", "))
	}
	cfg.sayBrokered(hidden, values, kept)
	if len(plain) > 0 { // by name, so that a misspelt key stands out
		cfg.say("the program can read %s", strings.Join(plain, ", "))
	}
	cfg.say("now move %s to a safe place", cfg.Import)
	return nil
}

// isOwnVariable reports whether a variable tells hexrd's clients where their cluster and identity are.
func isOwnVariable(name string) bool {
	return slices.Contains([]string{
		client.AddrEnv, client.SocketEnv, client.TrustDomainEnv, BrokerEnv, "HEXR_VAULT_URL", "HEXR_TENANT", "HEXR_AGENT_NAME",
	}, name)
}

// sayBrokered tells the user which of the imported variables are hidden, and where each of those can be sent. kept are
// the secrets from before: a variable that was renamed in the file is still among them.
func (cfg *Config) sayBrokered(hidden []string, values map[string]string, kept agentSecrets) {
	all := maps.Clone(kept.plain)
	maps.Copy(all, values)
	for _, name := range hidden {
		where := ""
		if p, known := broker.PresetOf(name); known && len(p.BaseVars) > 0 {
			where = fmt.Sprintf(". If the key is not for %s, add %s to the file and import it again", p.Targets[0].GetHost(), p.BaseVars[0])
		} else if known {
			where = ". Its requests must follow HTTPS_PROXY, which aiohttp, as in LangChain's async tools, does only with trust_env=True"
		}
		cfg.say("the program uses %s without seeing the value, and hexrd never shows it again%s", name, where)
		for _, other := range slices.Sorted(maps.Keys(all)) {
			if !slices.Contains(hidden, other) && strings.Contains(all[other], values[name]) {
				cfg.say("but %s holds the same key, and the program can read that. If no agent needs it: "+
					"`hexrd dev exec /hexr/provisioner/%s/ann -- hexrd destroy %[1]s --all --scope '%[3]s'`",
					other, kept.devAgent.Tenant, cmp.Or(kept.all[other].GetScope(), kept.devAgent.Scope()))
			}
		}
	}
}

// bindingFor says where brokers may send a variable's value; nil: the program gets the value itself. A new value of a brokered
// key keeps the old one's binding, unless the file leads past the broker.
//
// The agent's stored variables don't count. Otherwise it could put a base URL, and the next import would hand it the key.
func (cfg *Config) bindingFor(name string, before *hexrv1.Binding, file map[string]string) *hexrv1.Binding {
	p, known := broker.PresetOf(name)
	if name == "GOOGLE_API_KEY" && before == nil { // LangChain prefers that name, but Maps and Search use it too
		cfg.say("the program gets %s as it is. If it is for Gemini, name it GEMINI_API_KEY to hide it", name)
	}
	if !known {
		return before
	}
	base := ownBase(p, func(name string) string { return file[name] })
	proxied := file["HTTPS_PROXY"] != "" || file["https_proxy"] != ""
	if before == nil {
		base, proxied = cmp.Or(base, ownBase(p, os.Getenv)), proxied || behindProxy(p)
	}
	switch {
	case proxied:
		cfg.say("the program gets %s as it is, since the broker can't use its HTTPS_PROXY", name)
	case len(p.BaseVars) == 0 && !cfg.Proxy && before == nil:
		cfg.say("the program gets %s as it is. To hide it, import and run with --proxy", name)
	case base != "":
		cfg.say("the program gets %s as it is, for the server in its %s", name, base)
	default:
		return cmp.Or(before, p.Binding())
	}
	return nil
}

// behindProxy reports whether this process reaches a service through a proxy. The broker connects to services itself.
func behindProxy(p broker.Preset) bool {
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: p.Targets[0].GetHost()}})
	return err == nil && proxy != nil
}

// importVariable puts a value for brokers, if o has a binding, or else for the agent itself.
func importVariable(ctx context.Context, agent, provisioner *client.Client, name, value string, o client.PutOptions) (*hexrv1.PutResponse, error) {
	if o.Binding == nil {
		put, err := agent.Put(ctx, name, []byte(value), client.PutOptions{})
		if errors.Is(err, client.ErrPrecondition) {
			return nil, errors.New("the tenant or this process has a secret of that name, perhaps a deleted one, and it comes first: take the line out of the file")
		}
		if !errors.Is(err, client.ErrDenied) { // else a provisioner put the one before
			return put, err
		}
	}
	return provisioner.Put(ctx, name, []byte(value), o)
}

// offerImport compares a .env file here with what the program gets. It can't know which side is right. Without such a
// file it warns of an agent that has no secrets: the user may have imported them for another one.
func (cfg *Config) offerImport(given map[string]string, secrets agentSecrets) {
	if cfg.DevDir == "" || filepath.Clean(cfg.Import) == ".env" {
		return
	}
	values, err := dotenv.Read(".env")
	if errors.Is(err, dotenv.ErrUnset) { // only --import complains about a missing or broken file
		cfg.say("the program gets what hexrd has, and hexrd can't compare that with %v", err)
	}
	agent := secrets.devAgent.Tenant + "/" + secrets.devAgent.Agent
	importFor := "`hexrd run --as " + agent + " --import FILE -- true`" // without --as, `true` would be the directory's agent
	if len(values) == 0 && len(secrets.all) == 0 {
		cfg.say("this agent has no secrets yet. If you imported yours in another directory, be its agent: say --as dev/DIRECTORY, "+
			"or name it in your @hexr_agent. Otherwise %s gives this one some", importFor)
	}
	var missing, replaced []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch value := values[name]; {
		case value == "" || isOwnVariable(name) || value == cmp.Or(secrets.plain[name], given[name]):
		case secrets.all[name] == nil || secrets.all[name].GetDestroyed():
			missing = append(missing, name)
		default: // also a brokered key, which nobody can read to compare
			replaced = append(replaced, name)
		}
	}
	if len(missing) > 0 {
		cfg.say(".env holds %s, which the agent %s doesn't have: %s stores the lines of a file", strings.Join(missing, ", "), agent, importFor)
	}
	if len(replaced) > 0 {
		cfg.say("the program gets hexrd's %s, whatever .env says, unless it loads that with override. Move the file away, or replace what hexrd has with %s", strings.Join(replaced, ", "), importFor)
	}
}
