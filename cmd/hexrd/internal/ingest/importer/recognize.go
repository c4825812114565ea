package importer

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/presets"
)

// recognize returns the service whose key a variable holds, by its name or else its prefix. In doubt the service is unknown.
func (p planner) recognize(v dotenv.Variable) (_ presets.Service, known bool) {
	service, known := presets.Of(v.Name)
	issuer, issued := presets.Issuer(v.Value)
	sharer, shared := presets.Find(func(s presets.Service) bool { return s.Shared == v.Name })
	switch {
	case shared && v.Value == p.env.Get(sharer.Keys[0]):
		service, known = sharer, true
	case known && issued && issuer.Name != service.Name: // such as OpenRouter's key for OpenAI's client, whose base URL may be in the code
		known = service.OtherServer(p.env.Get) != ""
	case !known && issued && !visibility.MayBeUsedLocally(v.Name) && !visibility.IsForBrowsers(v.Name):
		service = issuer.In(v.Name)
		known = service.OtherServer(p.env.Get) == ""
	}
	isSet := func(name string) bool { return p.env.Get(name)+p.stays(name)+os.Getenv(name) != "" }
	if !known || slices.ContainsFunc(service.Reroutes, isSet) {
		return presets.Service{Keys: []string{v.Name}}, false
	}
	return service.WithUser(p.env.Get), true
}

// publicBinding binds the key in a variable to a public service. A key that only its prefix identifies keeps that prefix, and
// names no service, or it would also fill the service's usual variables.
func publicBinding(service presets.Service, v dotenv.Variable) *hexrv1.Binding {
	b := service.Binding()
	if _, named := presets.Of(v.Name); !named && v.Name != service.Shared {
		b.Service, b.Lead = "", targets.Lead(v.Value, b, nil)
	}
	return b
}

// bindPrefixedAgain returns the binding for a new value of a hidden variable with an unknown name. If its prefix chose the service,
// the new value must be for that service too: LLM_API_KEY may hold any provider's key.
func (p planner) bindPrefixedAgain(v dotenv.Variable, before *hexrv1.Binding) (*hexrv1.Binding, error) {
	was, prefixed := issuerOf(before)
	if !prefixed {
		return before, nil
	}
	server := was.In(v.Name).OtherServer(p.env.Get)
	if was.HasPrefix(v.Value) && p.env.Get(server) == p.kept.Plain[server] {
		return before, nil
	}
	service, known := p.recognize(v)
	if !known {
		return nil, fmt.Errorf("is hidden as a key for %s, but the file now has another service's key or server. To let the program read it, first run `%s`", was.Name, p.unhideCommand(v.Name))
	}
	wanted := publicBinding(service, v)
	if !p.allows(firstHost(wanted)) {
		return nil, bindingChanged(before, "its new value", firstHost(wanted))
	}
	return wanted, nil
}

// issuerOf returns the service whose prefix and first target a binding has.
func issuerOf(b *hexrv1.Binding) (presets.Service, bool) {
	return presets.Find(func(s presets.Service) bool {
		return s.HasPrefix(b.GetLead()) && proto.Equal(s.Targets[0], b.GetTargets()[0])
	})
}

// isStoredReadable reports whether the program may already depend on reading a key.
func (p planner) isStoredReadable(name string) bool {
	return p.kept.Plain[name] != "" && !dotenv.IsSample(p.kept.Plain[name])
}

// isPreset reports whether an entry is a short key with a public service's targets, which every dev cluster accepts.
func (p *Plan) isPreset(e *Entry) bool {
	_, found := presets.Find(func(s presets.Service) bool {
		return (s.User == "" || plainUser.MatchString(p.Beside(e)(s.User))) &&
			proto.Equal(&hexrv1.Binding{Targets: s.WithUser(p.Beside(e)).Targets}, &hexrv1.Binding{Targets: e.binding.GetTargets()})
	})
	return found && !e.commented && e.binding.GetExchange() == nil && len(e.Value) <= 1<<10
}

var plainUser = regexp.MustCompile(`^[\w-]{1,64}$`)

// fitCluster fits an entry's binding to the cluster. A new key stays readable if it needs a lead that the cluster is too old for.
func (p planner) fitCluster(ctx context.Context, provisioner *client.Client, e *Entry, before *hexrv1.Binding) {
	fitted, err := targets.ForCluster(ctx, provisioner, string(e.Value), e.binding, before)
	targets.WarnOfDropped(p.Log, e.Path, e.binding, fitted)
	if e.binding = fitted; targets.NeedsUpgrade(err) && !e.commented && before == nil { // the check or the put reports other errors
		e.binding, e.advice = nil, p.upgradeAdvice(firstHost(fitted))
	}
}

// consent returns the host, if any, that the user must allow before a key that is stored as readable is hidden. An earlier
// hexrd may have left it readable because it did not know the variable, or the region that the file names.
func (p planner) consent(service presets.Service, name string) []string {
	if _, host := service.Region(p.env.Get); host != "" {
		return []string{host}
	}
	if service.Name == "" || presets.IsOriginal(name) {
		return nil
	}
	return []string{service.Targets[0].GetHost()}
}
