// Package wire is what fronts and brokers say to each other: placeholders, the envelope with the agent's token, URLs and refusals.
// Both sides must read a request in the same way, also across releases.
package wire

import (
	"cmp"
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
	Token  string // the agent's JWT-SVID
	Front  string // tells apart the processes that share a SPIFFE ID
	Scopes Scopes // see front.Config.Scope
}

// Scopes has the scope that must hold each of a request's secrets, by path. An empty scope allows any. The entry for the empty path
// applies to the secrets that have none of their own.
//
// They are not matched to the secrets by position, because a program can put a placeholder where the front sees it and the broker
// does not, such as in a second User-Agent header.
type Scopes map[string]string

// Of returns the scope for the secret at path.
func (s Scopes) Of(path string) string {
	if scope, found := s[path]; found {
		return scope
	}
	return s[""]
}

// noScope is refused by every node.
const noScope = "?"

// fields encodes a single secret's scope as scope=SCOPE, and those of two as scope.PATH=SCOPE. Brokers of 0.10.0 read only the first
// form, so beside the second it allows nothing.
func (s Scopes) fields() (text string) {
	for path, scope := range s {
		if len(s) == 1 {
			return "&scope=" + url.QueryEscape(scope)
		}
		text = cmp.Or(text, "&scope="+noScope) + "&scope." + url.QueryEscape(path) + "=" + url.QueryEscape(scope)
	}
	return text
}

func (e Envelope) AddTo(r *http.Request) {
	r.Header[AgentHeader] = []string{e.Token, "front=" + url.QueryEscape(e.Front) + e.Scopes.fields()}
}

// TakeEnvelope removes the envelope from a request.
func TakeEnvelope(r *http.Request) Envelope {
	e := Envelope{Token: r.Header.Get(AgentHeader)}
	if values := r.Header[AgentHeader]; len(values) > 1 {
		rest, _ := url.ParseQuery(values[1]) // a sender gains nothing from a malformed field, since it could leave it out
		e.Front, e.Scopes = rest.Get("front"), Scopes{}
		for name := range rest {
			if field, path, _ := strings.Cut(name, "."); field == "scope" {
				e.Scopes[path] = strings.ToValidUTF8(rest.Get(name), noScope) // so that gRPC can send it
			}
		}
	}
	r.Header.Del(AgentHeader)
	return e
}

// Hello is what a front learns about its broker.
type Hello struct {
	ID       string `json:"id"`
	Draining bool   `json:"draining,omitempty"` // the next broker may take the socket over
	Secrets  int    `json:"secrets,omitempty"`  // its MaxSecrets; 0: a broker of 0.10.0, which takes one
}

// A front reuses an idle connection to its broker for this long, and a broker that drains waits that out. Over a network, a new
// connection costs two more round trips.
const LocalIdle, RemoteIdle = time.Second, 15 * time.Second
