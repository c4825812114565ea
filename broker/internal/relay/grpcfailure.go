package relay

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	h2 "golang.org/x/net/http2"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// resetCodes is the table in the "Errors" section of gRPC's PROTOCOL-HTTP2.md. Every other reset is INTERNAL. Clients decide by the
// status whether to repeat a call.
var resetCodes = map[h2.ErrCode]codes.Code{
	h2.ErrCodeRefusedStream:      codes.Unavailable,
	h2.ErrCodeCancel:             codes.Canceled,
	h2.ErrCodeEnhanceYourCalm:    codes.ResourceExhausted,
	h2.ErrCodeInadequateSecurity: codes.PermissionDenied,
}

var ErrBrokenOff = &client.Error{Code: codes.Unavailable, Reason: "UPSTREAM",
	Message: "the connection was lost during the response, and the service may have processed the request"}

// ResetOfCall returns the error for a gRPC call whose stream was reset. It returns nil for other requests and other failures.
func ResetOfCall(r *http.Request, err error) *client.Error {
	reset, ok := errors.AsType[h2.StreamError](err)
	if !ok || !wire.IsGRPC(r.Header) {
		return nil
	}
	return &client.Error{Code: cmp.Or(resetCodes[reset.Code], codes.Internal), Reason: "UPSTREAM",
		Message: "the service reset the call, but may have processed it"}
}

// EndWithStatus makes a gRPC response that breaks off end with the status that a direct client would report. A reverse proxy would
// reset the program's stream, which always means INTERNAL.
func EndWithStatus(r *http.Request, resp *http.Response) {
	if !wire.IsGRPC(r.Header) || !wire.IsGRPC(resp.Header) {
		return
	}
	OnBreak(resp, func(err error) error {
		if r.Context().Err() != nil { // after InterruptIO, the connection must close
			return err
		}
		if resp.Trailer == nil {
			resp.Trailer = http.Header{}
		}
		failure := cmp.Or(ResetOfCall(r, err), ErrBrokenOff)
		resp.Trailer.Set("Grpc-Status", strconv.Itoa(int(failure.Code)))
		resp.Trailer.Set("Grpc-Message", EscapeStatus(wire.ErrorPrefix+failure.Error()))
		return io.EOF
	})
}

// StreamTransport lets a service end a call while the client keeps its side open. net/http then closes the request's body and waits
// for its read to return. Closing a pipe interrupts that read, and closing a reverse proxy's body does not.
type StreamTransport struct{ http.RoundTripper }

func (t StreamTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil || !wire.IsGRPC(r.Header) {
		return t.RoundTripper.RoundTrip(r)
	}
	body, feed := io.Pipe()
	context.AfterFunc(r.Context(), func() { _ = body.Close() }) // an attempt may fail before a transport owns it
	go func() {
		// The request owns this goroutine: both sides of the copy are closed when its handler returns.
		_, err := io.Copy(feed, r.Body)
		feed.CloseWithError(err)
	}()
	piped := r.WithContext(r.Context())
	piped.Body = body
	return t.RoundTripper.RoundTrip(piped)
}

// EscapeStatus escapes only what gRPC requires, because Node's client leaves escaped punctuation as it is.
func EscapeStatus(message string) string {
	var escaped strings.Builder
	for _, c := range message {
		if c < ' ' || c > '~' || c == '%' {
			escaped.WriteString(url.PathEscape(string(c)))
		} else {
			escaped.WriteRune(c)
		}
	}
	return escaped.String()
}
