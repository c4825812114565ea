// Package wire is what fronts and brokers say to each other: placeholders, the envelope with the agent's token, URLs and refusals.
// Both sides must read a request in the same way, also across releases.
package wire

import (
	"net/http"
	"net/url"
	"strings"
	"time"
)

// AgentHeader carries an envelope: the token as its first value, and the rest as a query in its second. The broker removes
// both, so no service sees either. The front replaces both, so no program can choose them.
const AgentHeader = "Hexr-Agent-Token"

// Envelope is what a front tells the broker about a request.
type Envelope struct {
	Token string // the agent's JWT-SVID
	Front string // tells apart the processes that share a SPIFFE ID
	Scope string // see front.Config.Scope
}

func (e Envelope) AddTo(r *http.Request) {
	r.Header[AgentHeader] = []string{e.Token, "front=" + url.QueryEscape(e.Front) + "&scope=" + url.QueryEscape(e.Scope)}
}

// TakeEnvelope removes the envelope from a request.
func TakeEnvelope(r *http.Request) Envelope {
	e := Envelope{Token: r.Header.Get(AgentHeader)}
	if values := r.Header[AgentHeader]; len(values) > 1 {
		rest, _ := url.ParseQuery(values[1]) // a sender gains nothing from a malformed field, since it could leave it out
		e.Front = rest.Get("front")
		e.Scope = strings.ToValidUTF8(rest.Get("scope"), "?") // so that gRPC can send it, and a node refuses it
	}
	r.Header.Del(AgentHeader)
	return e
}

// Hello is what a front learns about its broker.
type Hello struct {
	ID       string `json:"id"`
	Draining bool   `json:"draining,omitempty"` // the next broker may take the socket over
}

// A front reuses an idle connection to its broker for this long, and a broker that drains waits that out. Over a network, a new
// connection costs two more round trips.
const LocalIdle, RemoteIdle = time.Second, 15 * time.Second
