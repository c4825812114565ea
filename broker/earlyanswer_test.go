package broker

import (
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/internal/h2pool"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/internal/dev"
)

// Like Node, the service closes its socket right after an early answer. Each transport of brokers and fronts must deliver it.
func TestAnswerBeforeAHangUp(t *testing.T) {
	t.Parallel()
	service, err := dev.ServeHTTP1(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(conn, "HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\nContent-Length: 9\r\n\r\nslow down")
			_ = conn.Close()
		}
	}), "api.openai.com")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = service.Close() }()
	const host = "api.openai.com:443"
	upstream := outbound.Upstream{ConnectTo: map[string]string{host: service.Address}, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, CAs: x509.NewCertPool()}
	upstream.CAs.AppendCertsFromPEM(service.Certificate)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{host}, Upstream: upstream})
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(front.New(front.Config{Key: "KEY", Tunnels: tunnels}))
	defer proxy.Close()
	direct := proxyClient(t, tunnels, proxy.URL, "KEY").Transport
	pool, body := New(Config{Upstream: upstream}).services, strings.Repeat("x", 1<<20)
	for i := range 40 {
		brokered := pool.For(h2pool.Key{Agent: strconv.Itoa(i), Service: host}) // its first request offers HTTP/2, and its second does not
		for n, transport := range []http.RoundTripper{brokered, brokered, direct} {
			r := request(t, "POST", "https://api.openai.com/", body)
			r.Header.Del("Authorization")
			if got := sendOnce(transport, r); got.body != "slow down" {
				t.Errorf("request %d of round %d: %d %v", n, i, got.status, got.err)
			}
		}
	}
}
