package wire

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/tap"
)

// ErrorHeader carries the reason of our own errors, so that nobody takes them for the service's.
const ErrorHeader = tap.ErrorHeader

// Fronts of other versions look for these parts of a message.
const ErrorPrefix, WasRefused = "hexrd broker: ", " was refused: "

// WriteError answers with an error in the JSON of the nodes' API. The message names the broker, because a service's client shows
// it as the service's own.
func WriteError(w http.ResponseWriter, err error) {
	e, status := SetErrorHeaders(w, err)
	WriteJSON(w, status, ErrorBody(e))
}

func ErrorBody(e *client.Error) map[string]any {
	return map[string]any{"error": hexrv1.ToJSON(&hexrv1.Error{
		Code: code.Code(e.Code).String(), Reason: e.Reason, Message: ErrorPrefix + e.Message, RequestId: e.RequestID,
	})}
}

func IsGit(r *http.Request) bool { return strings.HasPrefix(r.UserAgent(), "git/") }

func SetErrorHeaders(w http.ResponseWriter, err error) (e *client.Error, status int) {
	if !errors.As(err, &e) {
		e = &client.Error{Code: codes.Unavailable, Reason: "UNAVAILABLE", Message: "the request to the cluster timed out: retry it"}
	}
	status = http.StatusServiceUnavailable
	for sentinel, s := range map[error]int{
		client.ErrInvalid: http.StatusBadRequest, client.ErrUnauthenticated: http.StatusUnauthorized,
		client.ErrDenied: http.StatusForbidden, client.ErrNotFound: http.StatusNotFound,
		client.ErrPrecondition: http.StatusPreconditionFailed, client.ErrThrottled: http.StatusTooManyRequests,
	} {
		if errors.Is(e, sentinel) {
			status = s
		}
	}
	if e.Reason == "UPSTREAM" || errors.Is(e, ErrBrokerLost) { // without Retry-After, since the service may have carried the request out
		status = http.StatusBadGateway
	}
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	if e == ErrNoCredentials {
		w.Header().Set("WWW-Authenticate", `Basic realm="hexrd"`)
	}
	// After relay.InterruptIO, the client's next request would fail on this connection.
	w.Header().Set("Connection", "close")
	w.Header().Set(ErrorHeader, cmp.Or(e.Reason, "UNAVAILABLE")) // a call that no node answered has no reason
	return e, status
}

func WriteJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v)
}

func Unavailable(reason, message string) error {
	return &client.Error{Code: codes.Unavailable, Reason: reason, Message: message}
}

var ErrBrokerLost = Unavailable("NO_BROKER", "the connection to the broker was lost, and the service may have processed the request: check the broker's log")

const (
	// MaxRefusal is how many bytes of a broker's refusal the front reads.
	MaxRefusal = 32 << 10

	MakeReadable = "make the key readable with `hexrd put PATH --broker none` (that needs the key: see docs/leaving.md)"
)
