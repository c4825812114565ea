package broker

import (
	"net/http"
	"slices"
	"strings"
)

const subprotocolHeader = "Sec-Websocket-Protocol"

// subprotocolSettings are the subprotocols that stand for a header, by their prefix. Browsers cannot set a WebSocket's headers.
var subprotocolSettings = map[string]string{"openai-organization.": "Openai-Organization", "openai-project.": "Openai-Project"}

// keepSubprotocolSettings moves those settings into their headers, if place is about to remove the list because it holds a key.
func keepSubprotocolSettings(out *http.Request) {
	offered := subprotocolsOf(out)
	if !slices.ContainsFunc(offered, holdsKey) {
		return
	}
	for _, entry := range offered {
		for prefix, header := range subprotocolSettings {
			if value, found := strings.CutPrefix(entry, prefix); found && value != "" && out.Header.Get(header) == "" {
				out.Header.Set(header, value)
			}
		}
	}
}

// confirmSubprotocol chooses a WebSocket's subprotocol if the client's list held a key. The service never saw that list, and clients
// close the connection unless the response names one of its entries. The choice is the first entry without a key, if there is one.
func confirmSubprotocol(r *http.Request, resp *http.Response) {
	offered := subprotocolsOf(r)
	if resp.StatusCode != http.StatusSwitchingProtocols || !slices.ContainsFunc(offered, holdsKey) {
		return
	}
	keyless := slices.IndexFunc(offered, func(entry string) bool { return !holdsKey(entry) })
	resp.Header.Set(subprotocolHeader, offered[max(keyless, 0)])
}

// noteWebSocket reports, once for each bound host, that a WebSocket opened without a placeholder. The program may be about to send
// one in a message, where nothing replaces it. noteUnaudited reports a request that had another credential.
func (t *Tunnels) noteWebSocket(r *http.Request, resp *http.Response, to string) {
	opened := resp.StatusCode == http.StatusSwitchingProtocols && strings.EqualFold(resp.Header.Get("Upgrade"), "websocket")
	if host, _, _ := strings.Cut(to, ":"); opened && t.hosts[to] && !t.hasCredential(r, host) && !hasTemporaryCredential(r) {
		t.failures.noteLine(to, "a WebSocket to "+strings.TrimSuffix(to, ":443")+" opened without a placeholder, so hexrd added no key. "+
			"If the program sends the key in a message, send it in a header instead, or "+makeReadable, false)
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
	offered := subprotocolsOf(r)
	labelsToken := len(offered) > 1 && slices.Contains([]string{"token", "bearer"}, offered[0])
	return labelsToken || slices.ContainsFunc(offered, holdsKey)
}

func subprotocolsOf(r *http.Request) []string {
	list := strings.Join(r.Header.Values(subprotocolHeader), ",")
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}
