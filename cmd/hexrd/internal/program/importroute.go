package program

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
)

// azureOpenAI is not among the presets, because each customer has a host of their own in one of azureDomains.
var azureOpenAI = broker.Preset{
	Name:     "azure-openai",
	KeyVars:  []string{"AZURE_OPENAI_API_KEY", "AZURE_OPENAI_KEY", "AZURE_API_KEY"},
	BaseVars: []string{"AZURE_OPENAI_ENDPOINT", "AZURE_API_BASE"},
	Targets:  []*hexrv1.Target{{Host: "openai.azure.com", Place: hexrv1.Place_HEADER, Name: "api-key"}},
}

var azureDomains = []string{
	".openai.azure.com", ".cognitiveservices.azure.com", ".services.ai.azure.com", ".api.cognitive.microsoft.com",
	".openai.azure.us", ".openai.azure.cn",
}

// serviceOf returns the service whose key a variable holds.
func serviceOf(variable string) (broker.Preset, bool) {
	if slices.Contains(azureOpenAI.KeyVars, variable) {
		return azureOpenAI, true
	}
	return broker.PresetOf(variable)
}

// belongsTo reports whether a host is one of the service's own.
func belongsTo(service broker.Preset, host string) bool {
	if service.Name == azureOpenAI.Name {
		return slices.ContainsFunc(azureDomains, func(domain string) bool { return strings.HasSuffix(host, domain) })
	}
	return slices.ContainsFunc(service.Targets, func(t *hexrv1.Target) bool { return t.GetHost() == host })
}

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
	service, _ := serviceOf(variable)
	for _, name := range service.BaseVars {
		if u, err := url.Parse(plain[name]); err == nil && reaches(bound, plain[name]) {
			vars[name] = front + "/" + strings.ToLower(u.Host) + plain[name][len("https://"+u.Host):]
		}
	}
	return vars
}
