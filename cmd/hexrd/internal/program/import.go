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
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
	"github.com/hexrdev/hexrd/internal/dev"
)

// importVariables stores the variables of a .env file as secrets of this agent. A service's key becomes a brokered secret if the
// service's clients can be routed through a broker.
func (cfg *Config) importVariables(ctx context.Context, agent *client.Client) error {
	if cfg.DevDir == "" {
		return usageError(errors.New("--import works only with the dev cluster; elsewhere use `hexrd import`, or `hexrd put --broker` as a provisioner"))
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
	control, err := dev.Find(ctx, cfg.DevDir)
	if err != nil {
		return err
	}
	provisioner, err := control.Client(ctx, "/hexr/provisioner/"+kept.devAgent.Tenant+"/dev")
	if err != nil {
		return err
	}
	defer func() { _ = provisioner.Close() }()
	i := &importer{Config: cfg, agent: agent, provisioner: provisioner, kept: kept, values: values}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := i.store(ctx, name); err != nil {
			return fmt.Errorf("%s: %w; the variables before it in alphabetical order were imported", name, err)
		}
	}
	i.report()
	return nil
}

// importer stores the variables of one file, and remembers what became of each.
type importer struct {
	*Config
	agent, provisioner *client.Client
	kept               agentSecrets      // from before the import
	values             map[string]string // of the file

	added, replaced, hidden, plain []string
}

// store puts one variable, unless it is to be left out or the agent has that value already.
func (i *importer) store(ctx context.Context, name string) error {
	id, value, stored, before := i.kept.devAgent, i.values[name], i.kept.all[name], i.kept.inherited[name]
	if isOwnVariable(name) {
		i.say("skipped %s: `hexrd run` chooses the cluster and the agent", name)
		return nil
	}
	// Nobody can read a brokered key back. So a line that was blanked after the first import must not replace it.
	if cmp.Or(before, stored.GetBinding()) != nil && (value == "" || strings.Contains(value, hexrv1.PlaceholderMark)) {
		i.say("%s is unchanged: the file has no key for it", name)
		return nil
	}
	binding := i.bindingFor(name, before, i.values)
	old, readable := i.kept.plain[name]
	own := stored.GetScope() == id.Scope() && stored.GetExpiresAt() == nil
	if readable && own && old == value && binding == nil { // a new version would only push out an older one
		return nil
	}
	if before != nil && binding == nil {
		binding = &hexrv1.Binding{} // only a provisioner makes it a plain secret
	}
	put, err := i.put(ctx, name, binding)
	if binding != nil && before == nil && errors.Is(err, client.ErrInvalid) { // no real key, such as "x"
		if value != "" {
			i.say("the program can read %s: it is not a key that a broker can send", name)
		}
		put, err = i.put(ctx, name, nil)
	}
	switch {
	case err != nil:
		return err
	case stored == nil:
		i.added = append(i.added, name)
	case value == "" && old != "":
		i.say("%s is now empty, as in the file. `hexrd dev exec %s/%s -- hexrd versions %[1]s` lists its earlier versions", name, id.Tenant, id.Agent)
	case !readable || old != value: // it can't compare brokered keys
		i.replaced = append(i.replaced, name)
	}
	if put.GetBinding() != nil {
		i.hidden = append(i.hidden, name)
	} else {
		i.plain = append(i.plain, name)
	}
	return nil
}

// put stores a value for brokers if it has a binding, or else for the agent itself.
func (i *importer) put(ctx context.Context, name string, binding *hexrv1.Binding) (*hexrv1.PutResponse, error) {
	value := []byte(i.values[name])
	if binding == nil {
		put, err := i.agent.Put(ctx, name, value, client.PutOptions{})
		if errors.Is(err, client.ErrPrecondition) {
			return nil, errors.New("a secret with that name, possibly a deleted one, takes precedence in the tenant's or this process's scope: remove the line from the file")
		}
		if !errors.Is(err, client.ErrDenied) { // else a provisioner put the one before
			return put, err
		}
	}
	return i.provisioner.Put(ctx, name, value, client.PutOptions{Scope: i.kept.devAgent.Scope(), Binding: binding})
}

// report tells the user what the import changed.
func (i *importer) report() {
	i.say("imported %s for the agent %s/%s", i.Import, i.kept.devAgent.Tenant, i.kept.devAgent.Agent)
	if len(i.added) > 0 {
		i.say("added %s", strings.Join(i.added, ", "))
	}
	if len(i.replaced) > 0 {
		i.say("replaced %s", strings.Join(i.replaced, ", "))
	}
	i.sayBrokered()
	if len(i.plain) > 0 { // by name, so that a misspelt key stands out
		i.say("the program can read %s", strings.Join(i.plain, ", "))
	}
	i.say("now move %s to a safe place", i.Import)
}

// isOwnVariable reports whether a variable tells hexrd's clients where their cluster and identity are.
func isOwnVariable(name string) bool {
	return slices.Contains([]string{
		client.AddrEnv, client.SocketEnv, client.TrustDomainEnv, BrokerEnv, "HEXR_VAULT_URL", "HEXR_TENANT", "HEXR_AGENT_NAME",
	}, name)
}

// sayBrokered tells the user which of the imported variables are hidden, and where each of those can be sent.
func (i *importer) sayBrokered() {
	all := maps.Clone(i.kept.plain) // a variable that was renamed in the file is still among them
	maps.Copy(all, i.values)
	for _, name := range i.hidden {
		where := ""
		if p, known := broker.PresetOf(name); known && len(p.BaseVars) > 0 {
			where = fmt.Sprintf(". If the key is not for %s, add %s to the file and import it again", p.Targets[0].GetHost(), p.BaseVars[0])
		} else if known {
			where = ". Its requests must honor HTTPS_PROXY; aiohttp, which LangChain's async tools use, needs trust_env=True for that"
		}
		i.say("the program uses %s without seeing the value, and hexrd never shows it again%s", name, where)
		for _, other := range slices.Sorted(maps.Keys(all)) {
			if !slices.Contains(i.hidden, other) && strings.Contains(all[other], i.values[name]) {
				i.say("but %s holds the same key, and the program can read that. If no agent needs it, run `hexrd "+
					"dev exec /hexr/provisioner/%s/ann -- hexrd destroy %[1]s --all --scope '%[3]s'`",
					other, i.kept.devAgent.Tenant, cmp.Or(i.kept.all[other].GetScope(), i.kept.devAgent.Scope()))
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
		cfg.say("the program gets %s in clear text. If it is for Gemini, name it GEMINI_API_KEY to hide it", name)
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
		cfg.say("the program gets %s in clear text, because the broker can't use its HTTPS_PROXY", name)
	case len(p.BaseVars) == 0 && !cfg.Proxy && before == nil:
		cfg.say("the program gets %s in clear text. To hide it, import and run with --proxy", name)
	case base != "":
		cfg.say("the program gets %s in clear text, for the server in its %s", name, base)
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

// offerImport compares a .env file here with what the program gets. It can't know which side is right. Without such a
// file it warns of an agent that has no secrets: the user may have imported them for another one.
func (cfg *Config) offerImport(given map[string]string, secrets agentSecrets) {
	if cfg.DevDir == "" || filepath.Clean(cfg.Import) == ".env" {
		return
	}
	values, err := dotenv.Read(".env")
	if errors.Is(err, dotenv.ErrUnset) { // only --import complains about a missing or broken file
		cfg.say("the program gets the stored values, which hexrd can't compare with %v", err)
	}
	agent := secrets.devAgent.Tenant + "/" + secrets.devAgent.Agent
	importFor := "`hexrd run --as " + agent + " --import FILE -- true`" // without --as, `true` would be the directory's agent
	if len(values) == 0 && len(secrets.all) == 0 {
		cfg.say("this agent has no secrets yet. If you imported them in another directory, select that "+
			"agent with --as dev/DIRECTORY or @hexr_agent; otherwise import them with %s", importFor)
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
		cfg.say(".env contains %s, which the agent %s doesn't have: import the file with %s", strings.Join(missing, ", "), agent, importFor)
	}
	if len(replaced) > 0 {
		cfg.say("the program gets hexrd's %s, not the value in .env, unless it loads .env with override. Move the file away, or replace the stored value with %s", strings.Join(replaced, ", "), importFor)
	}
}
