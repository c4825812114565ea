package program

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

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

var keyName = regexp.MustCompile(`^(\w+?)(_API|_ACCESS|_PERSONAL_ACCESS)?_(KEY|TOKEN)$`)

// namedBase finds a key's server by the names of the variables, such as ACME_BASE_URL for ACME_API_KEY. It returns "" if there
// is none, or if that server is the service's own.
func namedBase(service presets.Service, key string, getenv func(string) string) string {
	stem := keyName.FindStringSubmatch(key)
	if stem == nil {
		return ""
	}
	for _, suffix := range []string{"_BASE_URL", "_API_BASE", "_API_URL", "_ENDPOINT"} {
		name := stem[1] + suffix
		if u, err := url.Parse(getenv(name)); err == nil && u.Host != "" && !service.Owns(u.Hostname()) && !slices.Contains(service.Base.Variables, name) {
			return name
		}
	}
	return ""
}

// endpointBinding binds a service's key to the server at a base URL, in the header that the service uses. It returns nil if no
// broker sends keys there.
func endpointBinding(service presets.Service, base string) *hexrv1.Binding {
	base, _, _ = strings.Cut(base, "?") // Azure's portal shows endpoints with an api-version
	t, err := targets.ParseURL(base)
	if err != nil || !targets.IsHost(t.GetHost()) {
		return nil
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
