package relay

import (
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/broker/wire"
)

// After its response, a caller may continue to send its body for lingerTime, with pauses of up to lingerPause. Both are short,
// because a chunked response ends only afterwards.
const lingerTime, lingerPause = 5 * time.Second, time.Second

// fullDuplex lets h answer before it has read a request's body, as a service does with a 401 or 429.
//
// net/http cannot keep the HTTP/1.1 connection of such an early response. Depending on how much is unread, it closes the connection
// unannounced, cancels the next request, or panics. So an early response tells the caller to send no further request.
func fullDuplex(h http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 || r.ProtoMajor == 2 {
			h.ServeHTTP(w, r)
			return
		}
		conn := http.NewResponseController(w)
		_ = conn.EnableFullDuplex()
		body := &duplexBody{source: r.Body}
		r = r.WithContext(r.Context()) // the server keeps its own view of the body
		r.Body = body
		h.ServeHTTP(duplexWriter{w, body}, r)
		if !wire.IsGRPC(r.Header) { // its clients read while they send, and its status must not wait
			body.linger(conn)
		}
	}
}

// duplexBody notes how far a request's body was read. A transport reads it in a goroutine that may outlive the handler.
type duplexBody struct {
	started, complete atomic.Bool

	mu     sync.Mutex
	source io.Reader // nil once the rest is discarded, so that no transport forwards a body with a gap
}

func (b *duplexBody) Read(p []byte) (int, error) {
	b.started.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.source == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := b.source.Read(p)
	if err == io.EOF {
		b.complete.Store(true)
	}
	return n, err
}

// Close leaves the body to the server, whose own Close would wait for the caller.
func (*duplexBody) Close() error { return nil }

// linger discards the rest of a partly read body, like nginx's lingering close. Many clients read the response only after they
// have sent everything, and would get a broken pipe instead.
func (b *duplexBody) linger(conn *http.ResponseController) {
	if !b.started.Load() || b.complete.Load() {
		return
	}
	if conn.SetReadDeadline(time.Now().Add(lingerPause)) != nil || conn.Flush() != nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	discarded := CopyBuffers.Get()
	defer CopyBuffers.Put(discarded)
	for began := time.Now(); time.Since(began) < lingerTime; {
		if _, err := b.source.Read(discarded); err != nil {
			break
		}
		_ = conn.SetReadDeadline(time.Now().Add(lingerPause))
	}
	b.source = nil
}

// duplexWriter adds "Connection: close" to a response that begins before the request's body has ended. Handlers call
// WriteHeader before they write.
type duplexWriter struct {
	http.ResponseWriter
	body *duplexBody
}

// Unwrap lets http.ResponseController flush and hijack.
func (w duplexWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w duplexWriter) WriteHeader(status int) {
	if status >= http.StatusOK && !w.body.complete.Load() {
		w.Header().Set("Connection", "close")
	}
	w.ResponseWriter.WriteHeader(status)
}
