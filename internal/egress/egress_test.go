package egress

import (
	"bufio"
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		"proxy:3128": "http://proxy:3128", "ann:p@ss@proxy": "http://ann:p%40ss@proxy:80", " HTTPS://proxy/ ": "https://proxy:443/",
		"socks5h://[::1]": "socks5h://[::1]:1080",
		"socks4://proxy":  "", "http://": "", "proxy:99999": "", "ann:12/34@proxy": "", "ann:#1@proxy": "", "ann:100%@proxy": "",
	} {
		if u, err := (Proxy{URL: text}).parse(); errors.Is(err, errURL) != (want == "") || err == nil && u.String() != want {
			t.Errorf("%q: %v, %v", text, u, err)
		}
	}
}

func TestNoProxy(t *testing.T) {
	p := Proxy{URL: "proxy", NoProxy: "a.test, .b.test c.test:8443,10.0.0.0/8,https://d.test/"}
	for addr, want := range map[string]bool{
		"a.test:443": false, "x.a.test:443": false, "x.b.test:443": false, "c.test:8443": false, "10.1.2.3:443": false,
		"b.test:443": false, "d.test:443": false,
		"localhost:443": false, "[::1]:443": false, "xa.test:443": true, "c.test:443": true, "192.0.2.1:443": true,
	} {
		if p.Covers(addr) != want {
			t.Errorf("%s: want %t", addr, want)
		}
	}
}

// serveOnce returns the address of a server for one connection, which stays open until the client closes it.
func serveOnce(t *testing.T, serve func(net.Conn)) string {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { _ = l.Close(); <-done })
	go func() {
		defer close(done)
		if conn, err := l.Accept(); err == nil {
			serve(conn)
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestResponses(t *testing.T) {
	const socksReply = "\x00\x01\x00\x00\x00\x00\x00\x00"
	for _, c := range []struct {
		scheme, response string
		want             error
	}{
		{"http", "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n", nil},
		{"http", "HTTP/1.0 200 OK\n\n", nil},
		{"http", "HTTP/1.1 407 secret\r\n\r\n", errLogin},
		{"http", "HTTP/1.1 403 secret\r\n\r\n", ErrNoTunnel},
		{"http", "secret\r\n\r\n", ErrNoTunnel},
		{"http", "HTTP/1.1 200 " + strings.Repeat("x", maxResponse), ErrNoTunnel},
		{"https", "HTTP/1.1 400 secret\r\n\r\n", errDown},
		{"socks5", "\x05\x02\x01\x00\x05\x00" + socksReply, nil},
		{"socks5", "\x05\x02\x01\x01", errLogin},
		{"socks5", "\x05\xff", errLogin},
		{"socks5h", "\x05\x00\x05\x02" + socksReply, ErrNoTunnel},
	} {
		addr := serveOnce(t, func(conn net.Conn) { _, _ = io.WriteString(conn, c.response+"hello\n") })
		conn, err := Proxy{URL: c.scheme + "://ann:secret@" + addr}.Dial(t.Context(), "a.test:443", nil)
		if !errors.Is(err, c.want) || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%.40q: %v", c.response, err)
		}
		if err == nil {
			if line, _ := bufio.NewReader(conn).ReadString('\n'); line != "hello\n" {
				t.Errorf("%.40q: the service's first line is %q", c.response, line)
			}
			_ = conn.Close()
		}
	}
}

func TestSilentProxy(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	addr := serveOnce(t, func(conn net.Conn) { _, _ = conn.Read(make([]byte, 1)); cancel() })
	if _, err := (Proxy{URL: addr}).Dial(ctx, "a.test:443", nil); !errors.Is(err, ErrNoTunnel) {
		t.Error(err)
	}
}

func TestHTTPSProxy(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		r.Header["Authorization"] = r.Header["Proxy-Authorization"]
		if user, password, _ := r.BasicAuth(); user != `CORP\ann` || password != "p/:" || r.RequestURI != "[2001:db8::1]:443" {
			t.Errorf("%s as %s:%s", r.RequestURI, user, password)
		}
	}))
	defer server.Close()
	p, cas := Proxy{URL: "https://CORP%5Cann:p%2F%3A@" + server.Listener.Addr().String()}, x509.NewCertPool()
	if _, err := p.Dial(t.Context(), "a.test:443", cas); !errors.Is(err, errCertificate) {
		t.Error(err)
	}
	cas.AddCert(server.Certificate())
	conn, err := p.Dial(t.Context(), "[2001:db8::1]:443", cas)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

func TestOnlyTheShellChoosesTheProxy(t *testing.T) {
	saved, err := Shell{"HTTPS_PROXY": "corp", "NO_PROXY": "a.test"}.Save(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	const stored = "https_proxy=x HTTPS_PROXY=x NO_PROXY=x HEXR_VARIABLES=https_proxy,HTTPS_PROXY,NO_PROXY "
	for _, c := range []struct {
		env  string
		want Proxy
	}{
		{"HTTPS_PROXY=x https_proxy=corp NO_PROXY=a.test", Proxy{"corp", "a.test", false}},
		{"HTTPS_PROXY=x HEXRD_UPSTREAM_PROXY=corp HEXRD_UPSTREAM_PROXY_DNS=1", Proxy{"corp", "", true}},
		{"HTTPS_PROXY=corp HEXRD_UPSTREAM_PROXY=x HEXRD_UPSTREAM_PROXY_DNS=1 HEXR_VARIABLES=" + URLEnv + "," + DNSEnv, Proxy{URL: "corp"}},
		{"HTTPS_PROXY=http://hexrd:abcdefghijklmnopqrstuvwxyz@127.0.0.1:1", Proxy{}},
		{stored, Proxy{}},
		{stored + SavedEnv + "=" + saved, Proxy{"corp", "a.test", false}},
	} {
		for _, variable := range append(append([]string{SavedEnv, RunVariablesEnv}, Variables...), strings.Fields(c.env)...) {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
		}
		if got, err := ReadShell().Proxy(); err != nil || got != c.want {
			t.Errorf("%s: %v, %v", c.env, got, err)
		}
	}
}

func FuzzReadStatus(f *testing.F) {
	f.Add("HTTP/1.1 200 OK\r\nVia: proxy")
	f.Fuzz(func(t *testing.T, header string) {
		r := strings.NewReader(header + "\r\n\r\nhello")
		if status := readStatus(r); r.Len() < len("hello") || status != 0 && !strings.HasPrefix(header, "HTTP/") {
			t.Errorf("status %d, with %d bytes left", status, r.Len())
		}
	})
}

func FuzzProxyURL(f *testing.F) {
	f.Add("ann:p%40ss@proxy:3128")
	f.Fuzz(func(t *testing.T, text string) {
		if u, err := (Proxy{URL: text}).parse(); err != nil && err.Error() != errURL.Error() || err == nil && u.Port() == "" {
			t.Errorf("%v, %v", u, err)
		}
	})
}
