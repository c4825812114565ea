package front

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/duplex"
)

// directTransports carry the decrypted requests that need no broker.
type directTransports struct {
	create       sync.Once
	http1, http2 *http.Transport
}

// transport returns the direct transport for the protocol in which the program sent r.
func (t *Tunnels) transport(r *http.Request) *http.Transport {
	t.direct.create.Do(func() {
		roots := t.upstream.CAs
		if t.CAs != nil {
			roots = t.CAs()
		}
		t.direct.http1 = &http.Transport{
			DialContext: relay.KeepingEarlyAnswers(t.dial), TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots},
			TLSHandshakeTimeout: outbound.DialTimeout, DisableCompression: true, IdleConnTimeout: relay.UpstreamIdle,
		}
		t.direct.http2 = t.direct.http1.Clone()
		t.direct.http2.ForceAttemptHTTP2 = true
	})
	if r.ProtoMajor == 2 {
		return t.direct.http2
	}
	return t.direct.http1
}

// sendDirect passes a decrypted request to its service, as the program sent it.
func (f *Front) sendDirect(w http.ResponseWriter, r *http.Request, to string) {
	t, host := f.cfg.Tunnels, strings.TrimSuffix(to, ":443")
	relay.Proxy(w, r, &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery, p.Out.Host = "https", host, p.In.URL.RawQuery, host
			relay.KeepForwarded(p)
		},
		ModifyResponse: func(resp *http.Response) error {
			t.noteUnaudited(r, to)
			t.noteWebSocket(r, resp, to)
			relay.EndWithStatus(r, resp)
			return nil
		},
		Transport: relay.StreamTransport{RoundTripper: f.reporting(t.transport(r), host)},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			if reset := relay.ResetOfCall(r, err); reset != nil {
				wire.WriteError(w, reset)
				return
			}
			t.fail(r.Context(), w, to, err)
		},
	})
}

// pass connects the program to a host, and reads nothing.
func (t *Tunnels) pass(ctx context.Context, w http.ResponseWriter, to string) {
	other, err := t.dial(ctx, "tcp", to)
	if err != nil {
		t.fail(ctx, w, to, err)
		return
	}
	if conn := relay.Hijack(w, established); conn != nil {
		duplex.Join(ctx, conn, other)
	}
	_ = other.Close()
}
