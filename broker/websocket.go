package broker

import (
	"net/http"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/broker/wire"
)

// subprotocolSettings are the subprotocols that stand for a header, by their prefix. Browsers cannot set a WebSocket's headers.
var subprotocolSettings = map[string]string{"openai-organization.": "Openai-Organization", "openai-project.": "Openai-Project"}

// keepSubprotocolSettings moves those settings into their headers, if place is about to remove the list because it holds a key.
func keepSubprotocolSettings(out *http.Request) {
	offered := wire.SubprotocolsOf(out)
	if !slices.ContainsFunc(offered, wire.HoldsKey) {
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
	offered := wire.SubprotocolsOf(r)
	if resp.StatusCode != http.StatusSwitchingProtocols || !slices.ContainsFunc(offered, wire.HoldsKey) {
		return
	}
	keyless := slices.IndexFunc(offered, func(entry string) bool { return !wire.HoldsKey(entry) })
	resp.Header.Set(wire.SubprotocolHeader, offered[max(keyless, 0)])
}
