package broker

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// impostor counts its connections, and the bytes that fronts send after a handshake.
type impostor struct {
	address        string
	asked, learned atomic.Int64
	stop           func() // waits until the counts are final
}

func startImpostor(t *testing.T, certificate tls.Certificate) *impostor {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}})
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	i := &impostor{address: l.Addr().String(), stop: func() { _ = l.Close(); serving.Wait() }}
	t.Cleanup(i.stop)
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			i.asked.Add(1)
			n, _ := io.CopyN(io.Discard, conn, 1)
			i.learned.Add(n)
			_ = conn.Close()
		}
	})
	return i
}

// attackImpostor: a server at the broker's address gets no byte of any request, and the front does not try it again.
func attackImpostor(t *testing.T, s *stage) {
	const own = "spiffe://hexr.cloud" + brokerPath
	signed := func(path string) tls.Certificate { return testcluster.Certificate(s.In(t).SVID(path, time.Hour)) }
	changed := func(change func(*x509.Certificate)) tls.Certificate {
		return s.In(t).Sign(func(c *x509.Certificate) { c.URIs = testcluster.URIs(own); change(c) })
	}
	elsewhere := func(domain spiffeid.TrustDomain) tls.Certificate {
		return testcluster.Certificate(testcluster.NewAuthorityOf(t, domain).SVID(brokerPath, time.Hour))
	}
	for name, c := range map[string]struct {
		certificate tls.Certificate
		why         string
	}{
		"a sidecar":               {signed("/hexr/broker/acme/bot"), "is for spiffe://hexr.cloud/hexr/broker/acme/bot."},
		"another tenant's broker": {signed("/hexr/broker/evil/b1"), "is for spiffe://hexr.cloud/hexr/broker/evil/b1."},
		"a longer name":           {signed(brokerPath + ".evil.test"), "is for " + own + ".evil.test"},
		"an agent":                {signed(agentPath), "is for spiffe://hexr.cloud" + agentPath},
		"a node":                  {signed("/hexr/node/n1"), "is for spiffe://hexr.cloud/hexr/node/n1"},
		"expired":                 {changed(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }), "has expired"},
		"two IDs":                 {changed(func(c *x509.Certificate) { c.URIs = testcluster.URIs(own, own+"2") }), "not from this cluster's CA"},
		"another CA":              {elsewhere(testcluster.Domain), "not from this cluster's CA"},
		"another trust domain":    {elsewhere(spiffeid.RequireTrustDomainFromString("evil.test")), "not from this cluster's CA"},
	} {
		server, tricked := startImpostor(t, c.certificate), *s
		tricked.overTLS, tricked.socket = true, server.address
		failures := tricked.tryEveryProtocol(t)
		for protocol, failure := range failures {
			if !strings.Contains(failure, "WRONG_BROKER") || !strings.Contains(failure, c.why) {
				t.Errorf("%s, over %s: %s", name, protocol, failure)
			}
		}
		if server.stop(); server.learned.Load() > 0 || server.asked.Load() > 3*int64(len(failures)) { // renewals may come between
			t.Errorf("%s got bytes on %d of %d connections", name, server.learned.Load(), server.asked.Load())
		}
	}
}

// tryEveryProtocol returns what a program gets for each.
func (s *stage) tryEveryProtocol(t *testing.T) map[string]string {
	t.Helper()
	databases, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	url := s.startFront(t, agentPath, front.Config{Key: "KEY", Postgres: databases}) + "/KEY/api.openai.com/v1/x"
	upgrade := request(t, "GET", url, "")
	upgrade.Header.Set("Connection", "Upgrade")
	upgrade.Header.Set("Upgrade", "websocket")
	_, refusedLogin := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://app:KEY.%s@%s/shop?sslmode=disable", placeholder, databases.Addr()))
	_, refusedCall := invoke(t, s.dialGRPCFront(t, s.upstream), grpcMethod, placeholder)
	got := send(t, request(t, "POST", url, "{}"))
	if got.status != http.StatusPreconditionFailed { // which clients don't retry
		t.Errorf("status %d", got.status)
	}
	return map[string]string{
		"HTTP": got.body, "WebSocket": send(t, upgrade).body, "PostgreSQL": fmt.Sprint(refusedLogin), "gRPC": status.Convert(refusedCall).Message(),
	}
}
