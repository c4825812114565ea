package importer

import (
	"bytes"
	"context"
	"errors"
	"os"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/internal/presets"
)

// `hexrd put` and the console store single values, and both follow the defaults in this file.

// ErrWord is the error of FitValue.
var ErrWord = errors.New("the value can't be hidden: " + visibility.WordRule)

// FitValue prepares a value for its binding, which is nil for a readable value. No header can carry spaces around a key, so it trims them.
func FitValue(value []byte, b *hexrv1.Binding) ([]byte, error) {
	if !targets.IsHTTPKey(b) {
		return value, nil
	}
	if value = bytes.TrimSpace(value); visibility.IsWord(string(value)) {
		return nil, ErrWord
	}
	return value, nil
}

// DefaultPreset returns the service whose binding hides a key that is new in a project. Its Name is empty if the key gets no binding
// by default. c calls as the project's agent, and lists scope. DefaultPreset also fills in v.Stored.
func DefaultPreset(ctx context.Context, c *client.Client, devDir, scope string, files *envfiles.Files, v *visibility.Variable) (presets.Service, error) {
	v.Stored = map[string]string{}
	stored := calls.Stored{All: map[string]*hexrv1.SecretInfo{}, Plain: v.Stored}
	for s, err := range c.List(ctx, client.ListOptions{Scope: scope}) {
		if err != nil { // the put reports it
			break
		}
		stored.All[s.GetPath()], v.Stored[s.GetPath()] = s, visibility.Unread
	}
	who, _ := c.WhoAmI(ctx)
	decided := who.GetClass() != "agent"           // a provisioner has hidden the key, or made it readable
	decided = decided || stored.All[v.Name] != nil // the program may depend on reading it
	stored.Agent = hexrv1.SplitID(who.GetTakenFor())
	_, err := quarantine.Filter(ctx, devDir, stored)
	for _, name := range files.Readable() {
		v.Stored[name] = files.Get(name)
	}
	service := visibility.Judge(*v).Preset
	if err != nil || decided || !FitsPreset(*v, service) || service.NeedsProxyIn(v.Name) && !files.Project.ProxyMode().Proxies() {
		return presets.Service{}, err
	}
	return service, nil
}

// FitsPreset reports whether `--broker SERVICE` is right for a variable.
func FitsPreset(v visibility.Variable, service presets.Service) bool {
	named, _ := presets.Of(v.Name)
	return named.IsPublic() && service.Name != "" && presets.Misdirected(service.Binding(), v.Beside, os.Getenv) == nil
}
