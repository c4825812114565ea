package broker

import (
	"net/http"
	"slices"
	"strings"
)

const subprotocolHeader = "Sec-Websocket-Protocol"

// confirmSubprotocol chooses a WebSocket's subprotocol if the client's list held a key. The service never saw that list, and clients
// close the connection unless the response names one of its entries. The choice is the first entry without a key, if there is one.
func confirmSubprotocol(r *http.Request, resp *http.Response) {
	list := strings.Join(r.Header.Values(subprotocolHeader), ",")
	offered := strings.Fields(strings.ReplaceAll(list, ",", " "))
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
	if host, _, _ := strings.Cut(to, ":"); opened && t.hosts[to] && !t.hasCredential(r, host) {
		t.failures.noteLine(to, "a WebSocket to "+strings.TrimSuffix(to, ":443")+" opened without a placeholder, so hexrd added no key. "+
			"If the program sends the key in a message, send it in a header instead, or "+makeReadable, false)
	}
}
