package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/visibility"
	"github.com/hexrdev/hexrd/internal/dev"
)

// importVariables stores the variables of cfg.Dotenv as secrets of this agent. It decides what becomes of all of them before it
// stores the first, so a file that asks for too much changes nothing.
func (cfg *Config) importVariables(ctx context.Context, agent *client.Client) error {
	if cfg.DevDir == "" {
		return usageError(errors.New("--import works only with the dev cluster; elsewhere use `hexrd import`, or `hexrd put --broker` as a provisioner"))
	}
	for _, warning := range cfg.Dotenv.env.Warnings {
		cfg.say("%s", warning)
	}
	kept, err := (&Config{DevDir: cfg.DevDir, Log: io.Discard}).readSecrets(ctx, agent)
	if err != nil {
		return err
	}
	entries, err := planner{Dotenv: cfg.Dotenv, proxy: cfg.Proxy, kept: kept, say: cfg.say}.plan()
	if err != nil {
		return nothingImported(err)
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
	i := &importer{Config: cfg, agent: agent, provisioner: provisioner, kept: kept}
	for _, e := range entries {
		if err := i.store(ctx, e); err != nil {
			if errors.Is(err, client.ErrInvalid) {
				err = usageError(err)
			}
			return fmt.Errorf("%s: %s: %w; the variables before it in alphabetical order were imported", e.At, e.Name, err)
		}
	}
	i.report(entries)
	return nil
}

// importer stores variables, and remembers what that changed.
type importer struct {
	*Config
	agent, provisioner *client.Client
	kept               agentSecrets // from before the import

	added   int
	changed []string
}

// store puts one variable, unless it is unchanged. A new version would only push out an older one.
func (i *importer) store(ctx context.Context, e *entry) error {
	if e.blanked || i.isUnchanged(e) {
		return nil
	}
	put, err := Patiently(ctx, func() (*hexrv1.PutResponse, error) { return i.put(ctx, e) })
	if err != nil {
		return err
	}
	if i.kept.all[e.Name] == nil {
		i.added++
	} else {
		i.changed = append(i.changed, e.Name)
	}
	if e.Value == "" && i.kept.plain[e.Name] != "" {
		i.say("%s is now empty, as in the file. `hexrd versions %[1]s` lists its earlier versions", e.Name)
	}
	if e.binding = put.GetBinding(); e.binding == nil {
		return nil
	}
	return receiptOf(i.DevDir, put, e.Value).write()
}

// isUnchanged reports whether the agent has the variable already, with the same value and binding.
func (i *importer) isUnchanged(e *entry) bool {
	stored := i.kept.all[e.Name]
	if stored.GetScope() != i.kept.devAgent.Scope() || stored.GetExpiresAt() != nil || visibility.Of(stored) != e.group() {
		return false
	}
	if e.binding != nil {
		return proto.Equal(e.binding, stored.GetBinding()) && receiptOf(i.DevDir, stored, e.Value).exists()
	}
	old, readable := i.kept.plain[e.Name]
	return readable && old == e.Value
}

// put stores a value for brokers if it has a binding, or else for the agent itself.
func (i *importer) put(ctx context.Context, e *entry) (*hexrv1.PutResponse, error) {
	options := client.PutOptions{Binding: e.binding}
	if e.group() == visibility.Setting {
		options.Metadata = visibility.SettingLabels()
	}
	if e.binding == nil {
		put, err := i.agent.Put(ctx, e.Name, []byte(e.Value), options)
		if errors.Is(err, client.ErrPrecondition) {
			return nil, errors.New("a secret with that name, possibly a deleted one, takes precedence in the tenant's or this process's scope: remove the line from the file")
		}
		if !errors.Is(err, client.ErrDenied) { // else a provisioner put the one before
			return put, err
		}
	}
	options.Scope = i.kept.devAgent.Scope()
	return i.provisioner.Put(ctx, e.Name, []byte(e.Value), options)
}

// isOwnVariable reports whether a variable tells hexrd's clients where their cluster and identity are.
func isOwnVariable(name string) bool {
	return slices.Contains([]string{
		client.AddrEnv, client.SocketEnv, client.TrustDomainEnv, BrokerEnv, "HEXR_VAULT_URL", "HEXR_TENANT", "HEXR_AGENT_NAME",
	}, name)
}
