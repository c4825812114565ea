package broker

import (
	"net/http"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// minPathKey is the length of the shortest value that nodes broker.
const minPathKey = 8

// noteUnaudited reports, once for each bound host, that a request without a placeholder had a credential. The front knows no
// values, so it cannot tell a copy of a hidden key from a user's token.
func (t *Tunnels) noteUnaudited(r *http.Request, to string) {
	if host, _, _ := strings.Cut(to, ":"); t.hosts[to] && t.hasCredential(r, host) {
		t.failures.noteLine(to, strings.TrimSuffix(to, ":443")+" got a credential that is not a placeholder, so hexrd did not audit the request. "+
			"If the program has its own copy of a hidden key, delete that copy, and have it read the key's variable", false)
	}
}

// hasCredential looks in the usual places, and in those where the broker would write the program's keys for the host.
func (t *Tunnels) hasCredential(r *http.Request, host string) bool {
	for _, rule := range t.rules {
		for _, target := range rule.Targets {
			if target.GetHost() == host && fillsPlace(r, target) {
				return true
			}
		}
	}
	for name, values := range r.URL.Query() {
		if isKeyField(host, name) && values[0] != "" {
			return true
		}
	}
	return slices.ContainsFunc(keyHeaders, func(name string) bool { return name != "Cookie" && r.Header.Get(name) != "" })
}

// fillsPlace reports whether a request has a value in the header, query field or path segment that a target names.
func fillsPlace(r *http.Request, target *hexrv1.Target) bool {
	switch target.GetPlace() {
	case hexrv1.Place_HEADER:
		return r.Header.Get(target.GetName()) != ""
	case hexrv1.Place_QUERY:
		return r.URL.Query().Get(target.GetName()) != ""
	case hexrv1.Place_PATH:
		rest, found := strings.CutPrefix(r.URL.Path, target.GetPrefix()+"/"+target.GetBefore())
		key, _, _ := strings.Cut(rest, "/")
		return found && len(key) >= minPathKey
	}
	return false
}
