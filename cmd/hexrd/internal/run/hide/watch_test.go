package hide

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/websocket"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	value = "Zq8~Lm2:Xv7Rt4Kp9Wn3Yb6Hd"
	other = "Uj5Nc1Fs8Ga4Te7Oi2Vx9Qw"
	short = "hunter2Xy9"
)

// watched is an observing front before a stand-in for several hosts. The stand-in echoes requests and WebSockets, and answers
// /STATUS with that status.
type watched struct {
	*observer
	t                *testing.T
	keys             []*key
	front            string
	proxyUser        *url.Userinfo
	trusting, pinned *tls.Config
	stop             func()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func trust(pem ...[]byte) *tls.Config {
	c := &tls.Config{RootCAs: x509.NewCertPool()}
	for _, certificate := range pem {
		c.RootCAs.AppendCertsFromPEM(certificate)
	}
	return c
}

func echo(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" {
		websocket.Server{Handler: func(c *websocket.Conn) { _, _ = io.Copy(c, c) }}.ServeHTTP(w, r)
		return
	}
	body, _ := io.ReadAll(r.Body)
	if status, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
		w.WriteHeader(status)
	}
	_, _ = fmt.Fprintf(w, "%s%s %s %s", r.Host, r.RequestURI, r.Header.Get("Authorization"), body)
}

// watch observes a key, and the readable Z_KEY and Z_PIN. private is what the broker may reach.
func watch(t *testing.T, info *hexrv1.SecretInfo, value, private string) *watched {
	return watchService(t, echo, info, value, private)
}

func watchService(t *testing.T, answer http.HandlerFunc, info *hexrv1.SecretInfo, value, private string) *watched {
	hosts := []string{"a.test", "b.test", "us21.a.test"}
	service := must(dev.ServeHTTPS(answer, hosts...))
	t.Cleanup(func() { _ = service.Close() })
	w := &watched{t: t, pinned: trust(service.Certificate), keys: keysOf(calls.Stored{
		All:   map[string]*hexrv1.SecretInfo{info.GetPath(): info, "Z_KEY": {Path: "Z_KEY"}, "Z_PIN": {Path: "Z_PIN"}},
		Plain: map[string]string{info.GetPath(): value, "Z_KEY": other, "Z_PIN": short},
	})}
	upstream := outbound.Upstream{ConnectTo: map[string]string{}, CAs: w.pinned.RootCAs, Private: []netip.Prefix{netip.MustParsePrefix(private)}}
	for _, host := range hosts {
		upstream.ConnectTo[host+":443"], upstream.ConnectTo[host+":8443"] = service.Address, service.Address
	}
	w.observer = newObserver(w.keys)
	tunnels, l := must(front.NewTunnels(front.TunnelsConfig{Upstream: upstream, Observer: w.observer})), must(net.Listen("tcp", "127.0.0.1:0"))
	w.front, w.trusting = l.Addr().String(), trust(service.Certificate, tunnels.Certificate())
	w.proxyUser, tunnels.Keyless = url.UserPassword("", "KEY"), []string{"b.test:443"}
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	noBroker := func(context.Context) (net.Conn, error) { return nil, net.ErrClosed }
	serving.Go(func() {
		_ = front.New(front.Config{Key: "KEY", Tunnels: tunnels, Dial: noBroker}).Serve(ctx, l)
	})
	w.stop = func() { cancel(); serving.Wait(); w.running.Wait() }
	t.Cleanup(w.stop)
	return w
}

const loopback = "127.0.0.1/32"

func watchValue(t *testing.T) *watched {
	return watch(t, &hexrv1.SecretInfo{Path: "A_KEY"}, value, loopback)
}

func (w *watched) transport(config *tls.Config) *http.Transport {
	return &http.Transport{Proxy: http.ProxyURL(&url.URL{User: w.proxyUser, Host: w.front}), TLSClientConfig: config}
}

// request reads "HOST/PATH\nHEADER: VALUE\n\nBODY".
func request(method, text string) *http.Request {
	head, body, _ := strings.Cut(text, "\n\n")
	lines := strings.Split(head, "\n")
	r := must(http.NewRequest(method, "https://"+lines[0], strings.NewReader(body)))
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	return r
}

// roundTrip returns the response's body.
func (w *watched) roundTrip(config *tls.Config, r *http.Request) string {
	w.t.Helper()
	transport := w.transport(config)
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(r)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	return string(must(io.ReadAll(resp.Body)))
}

// send posts a request, and checks that it arrives unchanged.
func (w *watched) send(config *tls.Config, text string) {
	w.t.Helper()
	address, _, _ := strings.Cut(text, "\n")
	_, body, _ := strings.Cut(text, "\n\n")
	r := request("POST", text)
	if got := w.roundTrip(config, r); got != address+" "+r.Header.Get("Authorization")+" "+body {
		w.t.Errorf("the service got %.200q", got)
	}
}

// connect opens a tunnel, and leaves the handshake to the caller.
func (w *watched) connect(host string, config *tls.Config, protocols ...string) *tls.Conn {
	conn := must(net.Dial("tcp", w.front))
	w.t.Cleanup(func() { _ = conn.Close() })
	must(fmt.Fprintf(conn, "CONNECT %s:443 HTTP/1.1\r\nHost: %[1]s\r\nProxy-%s\r\n\r\n", host, basic("", "KEY")[1:]))
	must(io.ReadFull(conn, make([]byte, len("HTTP/1.1 200 Connection established\r\n\r\n"))))
	return tls.Client(conn, &tls.Config{RootCAs: config.RootCAs, ServerName: host, NextProtos: protocols})
}

// expect ends the run, and checks the comment for the first key's offers, and a part of what the user reads.
func (w *watched) expect(flags, says string) {
	w.t.Helper()
	w.stop()
	p, got := w.propose(w.keys[0]), ""
	if len(p.offers) > 0 {
		got = strings.TrimSuffix(strings.TrimPrefix(comment(putOptions(p.key, p.offers, nil).Binding), "# hexrd: "), " --lead")
	}
	var said strings.Builder
	s := &Session{cfg: Config{Log: &said}, keys: w.keys, observer: w.observer}
	err := s.review(w.t.Context(), []*proposal{p})
	if text := said.String(); err != nil || got != flags || !strings.Contains(text, says) || strings.Contains(text, value[8:]) || strings.Contains(text, other) || strings.Contains(text, short) {
		w.t.Errorf("proposed %q, want %q, and %q in:\n%s%v", got, flags, says, text, err)
	}
}
