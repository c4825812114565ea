// Package tap is how a front shows a program's HTTPS traffic to `hexrd hide`.
package tap

import (
	"errors"
	"net/http"
)

// ErrChallenged is why a tunnel was refused. Some clients then try again with the password.
var ErrChallenged = errors.New("the client sent no proxy password")

// ErrorHeader marks a response that comes from the front or the broker, and not from the service.
const ErrorHeader = "Hexr-Broker"

// Observer is called concurrently.
type Observer interface {
	// Connect is called when the program opens a tunnel to a service (HOST:PORT). The front calls closed at its end, with the
	// reason if a broker could not serve this client there.
	Connect(service string) (closed func(unread error))
	// Serve must pass the request on to next.
	Serve(w http.ResponseWriter, r Request, next http.Handler)
}

// Request is a program's request, and what a broker would do to it.
type Request struct {
	*http.Request
	Service  string // HOST:PORT
	Path     string // at the service, escaped
	Brokered bool   // it names a hidden secret
	Bound    bool   // a hidden secret is bound to the service, so any placeholder takes a request to the broker
	// OneKeyBroker says that the broker is too old for a request with two hidden keys.
	OneKeyBroker bool
}

// Call is what a broker would make of a request and its response.
type Call struct {
	Path        string                     // that the cluster would judge
	Sent        *http.Request              // to the service, without its body
	ServesRange bool                       // the broker would cut the requested range out of the response
	Filter      func(*http.Response) error // changes a response, or refuses it
	Mask        func(text []byte) []byte   // returns a copy with stars over the key
}
