// Package relay serves and proxies HTTP in the way that fronts and brokers have in common, so that streams, early responses and
// broken connections pass through unchanged.
package relay

import (
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"sync"
	"time"
)

// flushDelay lets a short response of known length leave in one write. Event streams and chunked responses are flushed at once.
const flushDelay = 5 * time.Millisecond

// noLog is for a reverse proxy, whose lines quote URLs.
var noLog = log.New(io.Discard, "", 0)

// Proxy serves a request with a reverse proxy, in the way that brokers and fronts have in common.
func Proxy(w http.ResponseWriter, r *http.Request, proxy *httputil.ReverseProxy) {
	proxy.FlushInterval, proxy.BufferPool, proxy.ErrorLog = flushDelay, &CopyBuffers, noLog
	// The proxy panics if a response breaks off. A client that then got no byte of it would assume a stale connection, and repeat
	// the request.
	defer func() {
		if v := recover(); v != nil {
			if err, _ := v.(error); errors.Is(err, http.ErrAbortHandler) {
				_ = http.NewResponseController(w).Flush()
			}
			panic(v)
		}
	}()
	proxy.ServeHTTP(w, r)
}

// OnBreak passes the error of a response that breaks off through handle. It leaves a switched protocol alone.
func OnBreak(resp *http.Response, handle func(error) error) {
	if resp.StatusCode != http.StatusSwitchingProtocols {
		resp.Body = breakingBody{resp.Body, handle}
	}
}

type breakingBody struct {
	io.ReadCloser
	handle func(error) error
}

func (b breakingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // only io.EOF itself marks the end
		err = b.handle(err)
	}
	return n, err
}

type (
	bufferPool struct{ free sync.Pool }
	copyBuffer [32 << 10]byte
)

var CopyBuffers = bufferPool{sync.Pool{New: func() any { return new(copyBuffer) }}}

func (p *bufferPool) Get() []byte  { return p.free.Get().(*copyBuffer)[:] }
func (p *bufferPool) Put(b []byte) { p.free.Put((*copyBuffer)(b)) }

// KeepForwarded restores the program's own headers that a reverse proxy removes.
func KeepForwarded(p *httputil.ProxyRequest) {
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		if values, set := p.In.Header[name]; set {
			p.Out.Header[name] = values
		}
	}
}
