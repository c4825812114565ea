package front

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"

	"google.golang.org/genproto/googleapis/rpc/code"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
)

// withGRPCStatus sends the error of a gRPC call that has no messages as one frame of headers, which gRPC calls Trailers-Only.
// Clients find a status in no other headers, and their retry policies apply only to this form. hexrd's refusals get it too.
func withGRPCStatus(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 2 || !wire.IsGRPC(r.Header) {
			h(w, r)
			return
		}
		status := &statusWriter{ResponseWriter: w}
		h(status, r)
		if w.Header().Get(wire.ErrorHeader) != "" {
			setRefusalStatus(w.Header(), status.body)
		}
	}
}

// statusWriter holds back a response whose headers have an error. net/http then sends them when the handler returns, with status 200.
type statusWriter struct {
	http.ResponseWriter
	held bool
	body []byte // of a held response, up to wire.MaxRefusal
}

func (w *statusWriter) WriteHeader(status int) {
	w.held = w.Header().Get("Grpc-Status") != "" || w.Header().Get(wire.ErrorHeader) != ""
	if !w.held {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *statusWriter) Write(p []byte) (int, error) {
	if !w.held {
		return w.ResponseWriter.Write(p)
	}
	w.body = append(w.body, p[:min(len(p), wire.MaxRefusal-len(w.body))]...)
	return len(p), nil
}

// FlushError is for http.ResponseController.
func (w *statusWriter) FlushError() error {
	if w.held {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// setRefusalStatus turns a response of wire.WriteError into a gRPC status.
func setRefusalStatus(h http.Header, body []byte) {
	var refusal struct {
		Error struct{ Code, Message string }
	}
	_ = json.Unmarshal(body, &refusal) // the code is then UNKNOWN, and the reason still shows
	reason := h.Get(wire.ErrorHeader)
	status := cmp.Or(code.Code_value[refusal.Error.Code], int32(code.Code_UNKNOWN))
	if h.Get("Retry-After") != "" && status == int32(code.Code_UNAUTHENTICATED) { // from sendWithRetry, which has a new token by now
		status = int32(code.Code_UNAVAILABLE)
	}
	clear(h)
	h.Set(wire.ErrorHeader, reason)
	h.Set("Content-Type", "application/grpc")
	h.Set("Grpc-Status", strconv.Itoa(int(status)))
	h.Set("Grpc-Message", relay.EscapeStatus(refusal.Error.Message+" ("+reason+")"))
}
