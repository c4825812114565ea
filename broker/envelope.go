package broker

import (
	"net/http"
	"net/url"
	"strings"
)

// agentHeader carries an envelope: the token as its first value, and the rest as a query in its second. The broker removes
// both, so no service sees either. The front replaces both, so no program can choose them.
const agentHeader = "Hexr-Agent-Token"

// envelope is what a front tells the broker about a request.
type envelope struct {
	token string // the agent's JWT-SVID
	front string // tells apart the processes that share a SPIFFE ID
	scope string // see FrontConfig.Scope
}

func (e envelope) addTo(r *http.Request) {
	r.Header[agentHeader] = []string{e.token, "front=" + url.QueryEscape(e.front) + "&scope=" + url.QueryEscape(e.scope)}
}

// takeEnvelope removes the envelope from a request.
func takeEnvelope(r *http.Request) envelope {
	e := envelope{token: r.Header.Get(agentHeader)}
	if values := r.Header[agentHeader]; len(values) > 1 {
		rest, _ := url.ParseQuery(values[1]) // a sender gains nothing from a malformed field, since it could leave it out
		e.front = rest.Get("front")
		e.scope = strings.ToValidUTF8(rest.Get("scope"), "?") // so that gRPC can send it, and a node refuses it
	}
	r.Header.Del(agentHeader)
	return e
}
