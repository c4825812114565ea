package broker

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/internal/duplex"
)

// proxyClient uses the front at an address as its proxy.
func proxyClient(t *testing.T, tunnels *front.Tunnels, address, password string) *http.Client {
	t.Helper()
	proxy, err := url.Parse(strings.Replace(address, "//", "//hexrd:"+password+"@", 1))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(tunnels.Certificate())
	return &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyURL(proxy), DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
	}}
}

// TestTunnels: inside of a tunnel, too, one name decides.
func TestTunnels(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, DenyOthers: true})
	if err != nil {
		t.Fatal(err)
	}
	address := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels})
	through := func(password string) *http.Client { return proxyClient(t, tunnels, address, password) }
	r := request(t, "POST", "https://api.openai.com/v1/chat", "{}")
	r.Header.Set("Origin", "https://api.openai.com")  // as WebSocket libraries send it
	r.Header.Set("Proxy-Authorization", "Basic S0VZ") // as Deno repeats it
	if got := sendBy(t, through("KEY"), r); got.status != http.StatusOK || strings.Contains(got.body, realKey) {
		t.Errorf("%d %s", got.status, got.body)
	}
	if seen := s.services.take(); len(seen) != 1 || seen[0].Header.Get("Authorization") != "Bearer "+realKey || seen[0].Header.Get("Proxy-Authorization") != "" {
		t.Errorf("the service got %v", seen)
	}
	t.Run("a WebSocket stays open", func(t *testing.T) {
		s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) { echoLines(w) })
		defer s.services.take()
		r := request(t, "GET", "https://api.openai.com/v1/realtime", "")
		r.Header["Connection"], r.Header["Upgrade"] = []string{"Upgrade"}, []string{"websocket"}
		resp, err := through("KEY").Do(r)
		if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
			t.Fatalf("%v: %v", resp, err)
		}
		defer func() { _ = resp.Body.Close() }()
		socket, lines := resp.Body.(io.Writer), bufio.NewReader(resp.Body)
		for i := range 200 {
			_, _ = io.WriteString(socket, "ping\n")
			if _, err := lines.ReadString('\n'); err != nil {
				t.Fatalf("message %d: %v", i, err)
			}
		}
	})
	r = request(t, "GET", "https://api.openai.com/v1/models", "")
	r.Host = "api.other.com"
	s.refused(t, "another Host", sendBy(t, through("KEY"), r), "HOST")
	r = request(t, "GET", "https://api.openai.com/v1/models", "")
	r.Header.Set("Authorization", "Bearer of-a-stranger")
	s.refused(t, "a key from elsewhere", sendBy(t, through("KEY"), r), "NO_PLACEHOLDER")
	for header, value := range map[string]string{"Origin": "https://evil.example", "Sec-Fetch-Site": "cross-site"} {
		r = request(t, "GET", "https://api.openai.com/v1/models?"+placeholder, "")
		r.Header = http.Header{header: {value}}
		s.refused(t, "a web page that guesses the placeholder, with "+header, sendBy(t, through("KEY"), r), "WRONG_KEY")
	}
	for url, password := range map[string]string{"https://api.openai.com/v1/models": "key", "https://api.other.com/": "KEY"} {
		if resp, err := through(password).Do(request(t, "GET", url, "")); err == nil {
			_ = resp.Body.Close()
			t.Errorf("%s with the password %s: %d", url, password, resp.StatusCode)
		}
	}
	if seen := s.services.take(); len(seen) > 0 {
		t.Errorf("the services got %v", seen)
	}
}

// TestKeylessTunnels: a client without the password reaches only the listed hosts, and never the broker.
func TestKeylessTunnels(t *testing.T) {
	t.Parallel()
	service := httptest.NewTLSServer(http.NotFoundHandler())
	defer service.Close()
	listed := []string{service.Listener.Addr().String()}
	for name, c := range map[string]struct {
		keyless, bound []string
		deny           bool
	}{"listed": {keyless: listed}, "not listed": {}, "bound": {keyless: listed, bound: listed}, "denied": {keyless: listed, deny: true}} {
		tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: c.bound, DenyOthers: c.deny})
		if err != nil {
			t.Fatal(err)
		}
		tunnels.Keyless = c.keyless
		front := httptest.NewServer(front.New(front.Config{Key: "KEY", Tunnels: tunnels}))
		defer front.Close()
		transport := service.Client().Transport.(*http.Transport).Clone()
		transport.Proxy, transport.DisableKeepAlives = http.ProxyURL(&url.URL{Host: front.Listener.Addr().String()}), true
		resp, err := transport.RoundTrip(request(t, "GET", service.URL, ""))
		if err == nil {
			_ = resp.Body.Close()
		}
		if (err == nil) != (name == "listed") || err != nil && err.Error() != "Proxy Authentication Required" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestAnswerAfterHalfClose: a program ends its request to another host by closing its direction of the tunnel.
func TestAnswerAfterHalfClose(t *testing.T) {
	t.Parallel()
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}})
	if err != nil {
		t.Fatal(err)
	}
	proxy := strings.TrimPrefix(newStage(t).startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels}), "http://")
	other := serveUntilEnd(t, "tcp", "127.0.0.1:0", func(ctx context.Context, l net.Listener) error {
		context.AfterFunc(ctx, func() { _ = l.Close() })
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		whole, _ := io.ReadAll(conn)
		_, _ = conn.Write(whole)
		return conn.Close()
	})
	conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", proxy)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = fmt.Fprintf(conn, "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\nProxy-Authorization: Basic %s\r\n\r\n", other, base64.StdEncoding.EncodeToString([]byte("hexrd:KEY")))
	answer := bufio.NewReader(conn)
	if status, err := answer.ReadString('\n'); err != nil || !strings.Contains(status, "200") {
		t.Fatalf("%s: %v", status, err)
	}
	_, _ = io.WriteString(conn, "ping")
	if err := duplex.CloseWrite(conn); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(answer); err != nil || string(rest) != "\r\nping" {
		t.Errorf("%q: %v", rest, err)
	}
}

func TestRequestWithoutPlaceholderKeepsItsHeaders(t *testing.T) {
	t.Parallel()
	services := startServices(t, "api.openai.com")
	upstream := services.upstream()
	upstream.CAs = nil
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, Upstream: upstream})
	if err != nil {
		t.Fatal(err)
	}
	tunnels.CAs = func() *x509.CertPool { return services.roots }
	front := httptest.NewServer(front.New(front.Config{Key: "KEY", Tunnels: tunnels}))
	defer front.Close()
	r := request(t, "GET", "https://api.openai.com", "")
	r.Header = http.Header{"X-Forwarded-For": {"192.0.2.7"}}
	if got := sendBy(t, proxyClient(t, tunnels, front.URL, "KEY"), r); !strings.Contains(got.body, "192.0.2.7") {
		t.Errorf("the service got %s", got.body)
	}
}
