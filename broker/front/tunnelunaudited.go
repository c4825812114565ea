package front

import (
	"net/http"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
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
		if wire.IsKeyField(host, name) && values[0] != "" {
			return true
		}
	}
	return slices.ContainsFunc(wire.KeyHeaders, func(name string) bool { return name != "Cookie" && r.Header.Get(name) != "" })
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

// noteWebSocket reports, once for each bound host, that a WebSocket opened without a placeholder. The program may be about to send
// one in a message, where nothing replaces it. noteUnaudited reports a request that had another credential.
func (t *Tunnels) noteWebSocket(r *http.Request, resp *http.Response, to string) {
	opened := resp.StatusCode == http.StatusSwitchingProtocols && strings.EqualFold(resp.Header.Get("Upgrade"), "websocket")
	if host, _, _ := strings.Cut(to, ":"); opened && t.hosts[to] && !t.hasCredential(r, host) && !hasTemporaryCredential(r) {
		t.failures.noteLine(to, "a WebSocket to "+strings.TrimSuffix(to, ":443")+" opened without a placeholder, so hexrd added no key. "+
			"If the program sends the key in a message, send it in a header instead, or "+wire.MakeReadable, false)
	}
}

// hasTemporaryCredential reports whether a WebSocket opens with a signed URL or a temporary token, so that it needs no key. Browsers
// cannot set headers, so services take those in the query, as in ?conversation_signature=..., or in the list of subprotocols.
func hasTemporaryCredential(r *http.Request) bool {
	for name, values := range r.URL.Query() {
		name = strings.ToLower(name)
		if isCredential := strings.HasSuffix(name, "token") || strings.HasSuffix(name, "signature"); isCredential && values[0] != "" {
			return true
		}
	}
	offered := wire.SubprotocolsOf(r)
	labelsToken := len(offered) > 1 && slices.Contains([]string{"token", "bearer"}, offered[0])
	return labelsToken || slices.ContainsFunc(offered, wire.HoldsKey)
}
