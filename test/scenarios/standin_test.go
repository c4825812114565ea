package scenarios

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/duplex"
)

// standInAddresses are the services that stories can call through the broker. One server on loopback answers for all of them.
var standInAddresses = []string{
	"a.test:443",
	"api.acme.example:443",
	"api.anthropic.com:443",
	"api.elevenlabs.io:443",
	"api.eu.assemblyai.com:443",
	"api.openai.com:443",
	"ark.ap-southeast.bytepluses.com:443",
	"dashscope-us.aliyuncs.com:443",
	"db.acme.example:5432", // it does not speak PostgreSQL, so a trial login fails
	"eu.api.openai.com:443",
	"eu.openrouter.ai:443",
	"gb.api.openai.com:443",
	"llm.corp.example:8443",
	"shop.openai.azure.com:443",
	"us.api.openai.com:443",
}

// keyHeaders are the headers that the stand-in shows.
var keyHeaders = []string{"Authorization", "Api-Key", "X-Api-Key", "X-Key"}

// showKeys answers with lines such as "a.test/v1/models got X-Key: sk-****-one". It masks the word "real", because the broker
// removes a key that it finds in a response. It accepts a WebSocket, and closes it at once.
func showKeys(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "websocket" {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			_ = conn.Close()
		}
		return
	}
	for _, header := range keyHeaders {
		for _, value := range r.Header.Values(header) {
			_, _ = fmt.Fprintf(w, "%s%s got %s: %s\n", r.Host, r.URL.Path, header, strings.ReplaceAll(value, "real", "****"))
		}
	}
}

// serveStandIn starts the stand-in, saves its certificate in dir, and returns the variables that lead a broker to it.
func serveStandIn(t *testing.T, dir string) []string {
	t.Helper()
	var hosts []string
	for _, address := range standInAddresses {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			t.Fatal(err)
		}
		hosts = append(hosts, host)
	}
	service, err := dev.ServeHTTPS(http.HandlerFunc(showKeys), hosts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Close() })
	ca := filepath.Join(dir, "stand-in.pem")
	if err := os.WriteFile(ca, service.Certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	var routes []string
	for _, address := range standInAddresses {
		routes = append(routes, address+"="+service.Address)
	}
	return []string{
		"HEXRD_CONNECT_TO=" + strings.Join(routes, ","), "HEXRD_UPSTREAM_CA=" + ca, "HEXRD_PRIVATE=127.0.0.1/32",
		"STANDIN_PROXY=" + serveProxy(t, service.Address),
	}
}

// serveProxy returns the URL of an HTTPS proxy that connects every tunnel to the stand-in. HEXRD_CONNECT_TO does not apply to
// requests without a placeholder, since those bypass the broker.
func serveProxy(t *testing.T, standIn string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		service, err := new(net.Dialer).DialContext(r.Context(), "tcp", standIn)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer func() { _ = service.Close() }()
		if client, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer func() { _ = client.Close() }()
			_, _ = fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
			duplex.Join(t.Context(), client, service)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}
