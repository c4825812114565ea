package broker

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/hexrdev/hexrd/broker/front"
)

type reportedLines chan string

func (lines reportedLines) add(line string) { lines <- line }

func TestFailuresAreReportedOnce(t *testing.T) {
	t.Parallel()
	s, lines := newStage(t), make(reportedLines, 100)
	distrustful := s.upstream
	distrustful.CAs = x509.NewCertPool()
	s.socket = s.startBroker(t, distrustful)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, Upstream: distrustful})
	if err != nil {
		t.Fatal(err)
	}
	front := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels, Failed: lines.add})
	through := proxyClient(t, tunnels, front, "KEY")
	for _, c := range []struct{ path, key, reason, remedy string }{
		{"/private", placeholder, "UNBOUND", "hexrd put --broker"},
		{"/v1/private", placeholder, "UPSTREAM", "--upstream-ca"},
		{"/v1/private", "private", "OTHER_HOST", "HEXRD_UPSTREAM_CA"},
		{"/v1/private", placeholder + " hexr~private hexr~private2", "TOO_MANY_SECRETS", "make the key readable with `hexrd put PATH --broker none`"},
	} {
		for i := range 2 {
			r := request(t, "GET", fmt.Sprint("https://api.openai.com", c.path, i, "?private"), "")
			r.Header.Set("Authorization", "Bearer "+c.key)
			s.refused(t, c.reason, sendBy(t, through, r), c.reason)
		}
		if len(lines) != 1 {
			t.Fatalf("%s: %d lines", c.reason, len(lines))
		}
		line := strings.Replace(<-lines, "private CA", "", 1)
		if !strings.Contains(line, "api.openai.com failed ("+c.reason) || !strings.Contains(line, c.remedy) || strings.Contains(line, "private") {
			t.Error(line)
		}
	}
	if send(t, request(t, "GET", front+"/guess/api.openai.com/v1", "")); len(lines) > 0 {
		t.Errorf("a stranger caused %q", <-lines)
	}
}

func TestRefusedDatabaseSessionsAreReportedOnce(t *testing.T) {
	t.Parallel()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	lines := make(reportedLines, 100)
	newStage(t).startFront(t, agentPath, front.Config{Key: "private", Postgres: l, Failed: lines.add})
	for _, key := range []string{"stranger", "private", "private"} {
		if _, err = pgconn.Connect(t.Context(), fmt.Sprintf("postgres://app:%s.%s@%s/shop?sslmode=disable", key, placeholder, l.Addr())); err == nil {
			t.Fatal("an API key opened a database")
		}
	}
	if len(lines) != 1 {
		t.Fatalf("%d lines", len(lines))
	}
	line := <-lines
	why, named := strings.CutPrefix(line, "a database connection with "+placeholder+" failed: ")
	if !named || !strings.HasSuffix(why, "(UNBOUND)") || !strings.Contains(err.Error(), why) {
		t.Errorf("reported %q, and the driver got %q", line, err)
	}
}

func TestOnlyARejectedCertificateIsReported(t *testing.T) {
	t.Parallel()
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}})
	if err != nil {
		t.Fatal(err)
	}
	lines, served := make(reportedLines, 100), make(chan struct{}, 1)
	front := front.New(front.Config{Tunnels: tunnels, Failed: lines.add})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		front.ServeHTTP(w, r)
		served <- struct{}{}
	}))
	defer server.Close()
	var conn net.Conn
	hangsUp := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error { return conn.Close() }}
	for want, config := range []*tls.Config{hangsUp, {RootCAs: x509.NewCertPool()}} {
		transport := &http.Transport{
			Proxy: http.ProxyURL(&url.URL{Host: server.Listener.Addr().String()}), TLSClientConfig: config,
			DialContext: func(_ context.Context, network, addr string) (_ net.Conn, err error) {
				conn, err = net.Dial(network, addr)
				return conn, err
			},
		}
		if resp, err := transport.RoundTrip(request(t, "GET", "https://api.openai.com", "")); err == nil {
			_ = resp.Body.Close()
			t.Fatal("the handshake succeeded")
		}
		if <-served; len(lines) != want {
			t.Fatalf("%d lines, want %d", len(lines), want)
		}
	}
	if line := <-lines; !strings.Contains(line, "api.openai.com") || !strings.Contains(line, "SSL_CERT_FILE") {
		t.Error(line)
	}
}
