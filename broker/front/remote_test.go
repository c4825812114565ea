package front

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const remoteID = "spiffe://hexr.cloud/hexr/broker/acme/broker.test"

// twins are two brokers behind one name, whose addresses come in a different order each time. They answer with their address.
type twins struct {
	*Front
	certificates [2]atomic.Pointer[tls.Certificate]
	connections  atomic.Int64
	renewals     chan string // the address that got one
}

var twinAddresses = []string{"127.0.0.1", "127.0.0.2"}

func startTwins(t *testing.T, ca *testcluster.Authority) *twins {
	if runtime.GOOS != "linux" {
		t.Skip("needs a second loopback address")
	}
	b := &twins{renewals: make(chan string, 1000)}
	_, port, _ := net.SplitHostPort(testcluster.FreeAddress(t))
	for i, ip := range twinAddresses {
		b.certificates[i].Store(certificateUntil(ca, time.Hour))
		l, err := tls.Listen("tcp", ip+":"+port, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			b.connections.Add(1)
			return b.certificates[i].Load(), nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.RequestURI == "/" {
				b.renewals <- ip
			}
			if strings.HasSuffix(r.RequestURI, "/close") {
				w.Header().Set("Connection", "close")
			}
			_, _ = io.WriteString(w, ip)
		})}
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.Serve(l) })
		t.Cleanup(func() { _ = server.Close(); serving.Wait() })
	}
	bundle := x509bundle.FromX509Authorities(testcluster.Domain, []*x509.Certificate{ca.Root().Leaf})
	b.Front = New(Config{
		Remote: &Remote{Address: "broker.test:" + port, ID: spiffeid.RequireFromString(remoteID), Bundle: func() (*x509bundle.Bundle, error) { return bundle, nil }},
		Token:  func(context.Context, string) (string, error) { return mintToken(t, ca.CA), nil },
	})
	var lookups atomic.Int64
	b.remote.lookup = func(context.Context, string) ([]string, error) {
		first := lookups.Add(1) % 2
		return []string{twinAddresses[first], twinAddresses[1-first]}, nil
	}
	return b
}

func certificateUntil(ca *testcluster.Authority, life time.Duration) *tls.Certificate {
	return new(ca.Sign(func(c *x509.Certificate) { c.URIs, c.NotAfter = testcluster.URIs(remoteID), time.Now().Add(life) }))
}

// get returns the address that answered, or the front's refusal.
func (b *twins) get(t *testing.T, path string) string {
	w := httptest.NewRecorder()
	b.forward(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), "/api.openai.com"+path, viaProxy)
	return w.Body.String()
}

func TestFrontKeepsTheAddressThatWorked(t *testing.T) {
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	b := startTwins(t, ca)
	answers := make([]string, 32)
	var callers sync.WaitGroup
	for i := range answers {
		callers.Go(func() { answers[i] = b.get(t, "/close") })
	}
	callers.Wait()
	kept := answers[0]
	for _, got := range answers {
		if got != kept {
			t.Fatalf("the first requests went to %v", answers)
		}
	}
	for range 4 {
		_ = b.ask(t.Context(), http.MethodPost, "token", &wire.Hello{})
		if renewed := <-b.renewals; renewed != kept || b.get(t, "/close") != kept {
			t.Fatalf("the streams are at %s, and a renewal went to %s", kept, renewed)
		}
	}

	// That broker fails one handshake, while the front still has a connection to it.
	b.get(t, "/")
	failing, other := 0, twinAddresses[1]
	if kept == other {
		failing, other = 1, twinAddresses[0]
	}
	good := b.certificates[failing].Swap(certificateUntil(ca, -time.Minute))
	conn, err := b.remote.dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	b.certificates[failing].Store(good)
	for _, path := range []string{"/", "/close", "/close", "/"} {
		if got := b.get(t, path); got != other {
			t.Errorf("after the move to %s, a request went to %s", other, got)
		}
	}
}

func TestConnectionIsReusedUntilItsCertificateExpires(t *testing.T) {
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	b := startTwins(t, ca)
	for range 5 {
		b.get(t, "/")
	}
	if n := b.connections.Load(); n != 1 {
		t.Errorf("%d handshakes for requests in a row", n)
	}
	b.broker.CloseIdleConnections()
	brief := certificateUntil(ca, 3*time.Second)
	b.certificates[0].Store(brief)
	b.certificates[1].Store(brief)
	testcluster.Until(t, "the front to refuse the expired certificate", func() bool { return strings.Contains(b.get(t, "/"), "has expired") })
}

func TestRemoteFailuresNameTheirCause(t *testing.T) {
	t.Parallel()
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request in clear text") }))
	defer plain.Close()
	for address, want := range map[string]string{
		plain.Listener.Addr().String(): "does not speak TLS", testcluster.FreeAddress(t): "connection refused): check that `hexrd broker --listen-tls` runs",
	} {
		if _, err := New(Config{Remote: &Remote{Address: address}}).dial(t.Context(), "", ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
