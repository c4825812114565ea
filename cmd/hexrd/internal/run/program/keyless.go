package program

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
)

// keylessServices returns the servers of the program's DSNs, which are URLs of the form https://KEY@HOST. Sentry's Python SDK uses
// HTTPS_PROXY without its password, and silently drops the events that the proxy refuses.
func keylessServices(vars map[string]string) (services []string) {
	values := slices.Collect(maps.Values(vars))
	for _, variable := range os.Environ() {
		_, value, _ := strings.Cut(variable, "=")
		values = append(values, value)
	}
	for _, value := range values {
		if u, err := url.Parse(value); err == nil && u.Scheme == "https" && u.User != nil && !strings.Contains(u.User.String(), ":") {
			services = append(services, net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), "443")))
		}
	}
	return services
}
