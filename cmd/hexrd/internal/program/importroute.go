package program

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

// reaches reports whether a binding has a target on the server of a base URL.
func reaches(b *hexrv1.Binding, base string) bool {
	u, err := url.Parse(base)
	return err == nil && u.Scheme == "https" && u.User == nil && slices.ContainsFunc(b.GetTargets(), func(t *hexrv1.Target) bool {
		return strings.EqualFold(u.Hostname(), t.GetHost()) && cmp.Or(u.Port(), "443") == strconv.Itoa(int(cmp.Or(t.GetPort(), 443)))
	})
}

// endpointVariables leads the clients of Azure OpenAI or of a gateway to the front. It returns the base URL variables to replace
// for the brokered key in a variable. They come from plain, and only those on a server that the key is bound to change.
func endpointVariables(front, variable string, bound *hexrv1.Binding, plain map[string]string) map[string]string {
	vars := map[string]string{}
	service, _ := presets.Of(variable)
	for _, name := range service.Base.Variables {
		if u, err := url.Parse(plain[name]); err == nil && reaches(bound, plain[name]) {
			vars[name] = front + "/" + strings.ToLower(u.Host) + plain[name][len("https://"+u.Host):]
		}
	}
	return vars
}

// endpointBinding binds a service's key to the server at a base URL, in the header that the service uses. It returns nil if no
// broker sends keys there.
func endpointBinding(service presets.Service, base string) *hexrv1.Binding {
	base, _, _ = strings.Cut(base, "?") // Azure's portal shows endpoints with an api-version
	t, err := targets.ParseURL(base)
	if err != nil || !targets.IsHost(t.GetHost()) {
		return nil
	}
	if service.Hosted {
		root, _, _ := strings.Cut(t.GetPrefix()+"/", "/api/")
		b := proto.CloneOf(&hexrv1.Binding{Targets: service.Targets})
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
