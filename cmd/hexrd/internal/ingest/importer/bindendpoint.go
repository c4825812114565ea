package importer

import (
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

// endpointBinding binds a service's key to the server at a base URL, in the header that the service uses. It returns nil if no
// broker sends keys there.
func endpointBinding(service presets.Service, base string) *hexrv1.Binding {
	base, _, _ = strings.Cut(base, "?") // Azure's portal shows endpoints with an api-version
	t, err := targets.ParseURL(base)
	if err != nil || !targets.IsHost(t.GetHost()) {
		return nil
	}
	if service.Hosted != nil && !strings.HasPrefix(t.GetHost(), "api.") { // such a host has only the API, at its root
		root, _, _ := strings.Cut(t.GetPrefix()+"/", "/api/")
		b := proto.CloneOf(&hexrv1.Binding{Targets: service.Hosted})
		for _, own := range b.GetTargets() {
			own.Host, own.Port, own.Prefix = t.GetHost(), t.GetPort(), strings.TrimSuffix(root, "/")+own.GetPrefix()
		}
		return b
	}
	t.Place = hexrv1.Place_BEARER
	if len(service.Targets) > 0 {
		usual := service.Targets[0]
		t.Place, t.Name, t.Before = usual.GetPlace(), usual.GetName(), usual.GetBefore()
	}
	if service.PerCustomer() && service.Owns(t.GetHost()) {
		t.Prefix = "" // the key is for all deployments of the resource
	}
	return &hexrv1.Binding{Targets: []*hexrv1.Target{t}}
}

func firstHost(b *hexrv1.Binding) string { return b.GetTargets()[0].GetHost() }
