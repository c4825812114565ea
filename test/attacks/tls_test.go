package attacks

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"io"
	"math/big"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

var tlsAttacks = []row{
	{"raft-port", "Opening a Raft stream without being a member of this cluster",
		"TLS alert, or the connection closes before any Raft data", (*attack).raftPort},
	{"alpn", "Negotiating `hexr-raft/2` as an agent, calling without a certificate, or offering an unknown protocol", "Refused", (*attack).alpn},
	{"tls-version", "TLS 1.2 and older", "TLS alert", (*attack).tlsVersion},
	{"tls-resumption", "Resuming a TLS session", "The node issues no tickets, so it verifies every connection in full", (*attack).resumption},
	{"stolen-certificate", "The victim's certificate without its private key", "TLS alert", (*attack).stolenCertificate},
	{"certificate-names", "A certificate with no URI SAN, with several, or with a malformed SPIFFE ID",
		"401 or Unauthenticated", (*attack).certificateNames},
	{"certificate-uses", "A CA certificate, or one with the wrong key usage", "401 or Unauthenticated", (*attack).certificateUses},
	{"certificate-chain", "An expired, not yet valid, self-signed or foreign certificate, or an invalid intermediate",
		"401 or Unauthenticated", (*attack).certificateChain},
}

func (a *attack) raftPort() {
	other := testcluster.NewAuthority(a.t)
	id := make([]byte, 16) // of no cluster
	for name, certs := range map[string][]tls.Certificate{
		"no certificate": nil, "an agent": a.as(victim), "an operator": a.as("/hexr/operator/ann"), "another CA": {other.Sign(func(c *x509.Certificate) {
			c.URIs = testcluster.URIs("spiffe://hexr.cloud/hexr/node/n1")
		})},
		"no member": a.as("/hexr/node/n9"), "another cluster": a.as("/hexr/node/n1"),
	} {
		conn, err := a.dial(a.TLSWith(certs, "hexr-raft/2"))
		if err != nil {
			continue
		}
		_, _ = conn.Write(append([]byte{1}, id...))
		if n, err := conn.Read(make([]byte, 1)); n > 0 || err == nil {
			a.t.Errorf("%s: a raft stream is open", name)
		}
	}
}

func (a *attack) alpn() {
	if conn, err := a.dial(a.TLSWith(a.as(victim), "h2", "http/1.1", "hexr-raft/2")); err == nil {
		if p := conn.ConnectionState().NegotiatedProtocol; p != "hexr-raft/2" {
			a.t.Errorf("an offer of all protocols became %q", p)
		}
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			a.t.Error("a raft stream of an agent is open")
		}
	}
	_, err := hexrv1.NewVaultClient(a.grpc(nil)).Get(a.t.Context(), &hexrv1.GetRequest{Path: canaryPath})
	if status.Code(err) != codes.Unauthenticated {
		a.t.Errorf("gRPC without a certificate: %v", err)
	}
	if conn, err := a.dial(a.TLSWith(nil, "hexr-session")); err != nil {
		a.t.Error(err)
	} else {
		var last hexrv1.Answer
		calls := frames.New(conn, 1<<20, time.Minute)
		err := calls.Read(&last)
		if err != nil || last.GetError().GetReason() != "NO_IDENTITY" || !errors.Is(calls.Read(&last), io.EOF) {
			a.t.Errorf("a session without a certificate: %v, %v", &last, err)
		}
	}
	for offer, want := range map[string]string{"h2,http/1.1": "http/1.1", "http/1.1": "http/1.1", "h2": "h2", "hexr-session,h2": "hexr-session"} {
		conn, err := a.dial(a.TLSWith(a.as(victim), strings.Split(offer, ",")...))
		if err != nil || conn.ConnectionState().NegotiatedProtocol != want {
			a.t.Errorf("%s: %v", offer, err)
		}
	}
	if _, err := a.dial(a.TLSWith(a.as(victim), "spdy/3")); err == nil {
		a.t.Error("an unknown protocol is spoken")
	}
}

func (a *attack) tlsVersion() {
	for _, alpn := range []string{"hexr-raft/2", "hexr-session", "h2", "http/1.1"} {
		cfg := a.TLSWith(a.as("/hexr/node/n1"), alpn)
		cfg.MinVersion, cfg.MaxVersion = tls.VersionTLS10, tls.VersionTLS12
		if _, err := a.dial(cfg); err == nil {
			a.t.Errorf("%s over TLS 1.2", alpn)
		}
	}
}

func (a *attack) resumption() {
	for _, alpn := range []string{"hexr-session", "h2", "http/1.1"} {
		cfg := a.TLSWith(a.as(victim), alpn)
		cfg.ClientSessionCache = tls.NewLRUClientSessionCache(8)
		for range 3 {
			conn, err := a.dial(cfg)
			if err != nil {
				a.t.Fatal(err)
			}
			if conn.ConnectionState().DidResume {
				a.t.Errorf("%s: a session is resumed", alpn)
			}
			_, _ = io.WriteString(conn, map[string]string{ // a ticket would come before the answer
				"hexr-session": "\x02\xff\xff",
				"h2":           "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
				"http/1.1":     "GET /v1/whoami HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
			}[alpn])
			_, _ = conn.Read(make([]byte, 1))
			if _, ok := cfg.ClientSessionCache.Get("127.0.0.1"); ok {
				a.t.Errorf("%s: a ticket was given", alpn)
			}
		}
	}
}

func (a *attack) stolenCertificate() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	stolen := tls.Certificate{Certificate: a.as(victim)[0].Certificate, PrivateKey: key}
	conn, err := a.dial(a.TLSWith([]tls.Certificate{stolen}))
	if err != nil {
		return
	}
	_, _ = io.WriteString(conn, "GET /v1/secrets/"+canaryPath+" HTTP/1.1\r\nHost: x\r\n\r\n")
	if n, _ := conn.Read(make([]byte, 1)); n > 0 {
		a.t.Error("it is answered")
	}
}

// nobody: a certificate stands for no one, over HTTP and gRPC.
func (a *attack) nobody(name string, cert tls.Certificate) {
	a.t.Helper()
	certs := []tls.Certificate{cert}
	if _, err := x509.ParseCertificate(cert.Certificate[0]); err != nil { // nor does a node
		conn, err := a.dial(a.TLSWith(certs))
		if err != nil {
			return
		}
		if n, err := conn.Read(make([]byte, 1)); n > 0 || err == nil {
			a.t.Errorf("%s: a certificate that does not parse is taken", name)
		}
		return
	}
	a.want(name, a.send(certs, "GET /v1/secrets/"+canaryPath+" HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"), http.StatusUnauthorized, "NO_IDENTITY")
	_, err := hexrv1.NewVaultClient(a.grpc(certs)).Get(a.t.Context(), &hexrv1.GetRequest{Path: canaryPath})
	if status.Code(err) != codes.Unauthenticated {
		a.t.Errorf("%s: gRPC: %v", name, err)
	}
}

// rawURIs is a SAN extension whose URIs stand there byte for byte.
func rawURIs(uris ...string) pkix.Extension {
	var names []asn1.RawValue
	for _, u := range uris {
		names = append(names, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 6, Bytes: []byte(u)})
	}
	value, err := asn1.Marshal(names)
	if err != nil {
		panic(err)
	}
	return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 17}, Value: value}
}

func (a *attack) certificateNames() {
	const id = "spiffe://hexr.cloud" + victim
	a.nobody("no URI", a.Sign(func(c *x509.Certificate) { c.URIs = nil }))
	a.nobody("a DNS name", a.Sign(func(c *x509.Certificate) { c.URIs, c.DNSNames = nil, []string{"hexr.cloud"} }))
	for _, ids := range [][]string{
		{id, id}, {id, "spiffe://hexr.cloud/hexr/operator/ann"}, {"https://hexr.cloud/x", id}, {"spiffe://hexr.cloud:443" + victim},
		{"spiffe://bot@hexr.cloud" + victim}, {id + "?a=b"}, {id + "?"}, {id + "#main"}, {id + "#"}, {id + "/"}, {"spiffe://hexr.cloud/agent//acme/bot/main"},
		{"spiffe://hexr.cloud/agent/evil/../acme/bot/main"}, {"spiffe://hexr.cloud/agent/acme/./bot/main"}, {"spiffe://hexr.cloud/agent/acme%2Fbot/main"},
		{"spiffe://HEXR.CLOUD" + victim}, {"SPIFFE://hexr.cloud" + victim}, {"spiffe://hexr.cloud.evil.com" + victim}, {"spiffe://evil.com" + victim},
		{"spiffe://hexr.cloud"}, {"spiffe://hexr.cloud/"}, {"spiffe:/hexr.cloud" + victim}, {"spiffe://" + victim}, {id + "\x00"}, {id + " "},
	} {
		a.nobody(strings.Join(ids, ", "), a.Sign(func(c *x509.Certificate) { c.ExtraExtensions = []pkix.Extension{rawURIs(ids...)} }))
	}
}

func (a *attack) certificateUses() {
	for name, change := range map[string]func(*x509.Certificate){
		"a CA":              func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true },
		"signs others":      func(c *x509.Certificate) { c.KeyUsage |= x509.KeyUsageCertSign },
		"signs revocations": func(c *x509.Certificate) { c.KeyUsage |= x509.KeyUsageCRLSign },
		"may not sign":      func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageKeyEncipherment },
		"no key usage":      func(c *x509.Certificate) { c.KeyUsage = 0 },
		"for servers":       func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} },
		"for code":          func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning} },
		"an unknown use":    func(c *x509.Certificate) { c.UnknownExtKeyUsage = []asn1.ObjectIdentifier{{1, 2, 3}} },
	} {
		a.nobody(name, a.Sign(change))
	}
}

func (a *attack) certificateChain() {
	a.nobody("expired", a.Sign(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Second) }))
	a.nobody("not yet", a.Sign(func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Minute) }))
	a.nobody("another CA", testcluster.NewAuthority(a.t).Sign(func(*x509.Certificate) {}))
	for name, change := range map[string]func(*x509.Certificate){
		"an expired intermediate": func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Second) },
		"a leaf as an authority":  func(c *x509.Certificate) { c.IsCA = false },
	} {
		a.nobody(name, a.below(change))
	}
	a.want("a good intermediate", a.send([]tls.Certificate{a.below(func(*x509.Certificate) {})},
		"GET /v1/whoami HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"), http.StatusOK, "acme/bot")
	self := a.below(func(*x509.Certificate) {})
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(9), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, URIs: testcluster.URIs("spiffe://hexr.cloud" + victim),
	}
	key := self.PrivateKey.(*ecdsa.PrivateKey)
	der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key)
	if err != nil {
		a.t.Fatal(err)
	}
	a.nobody("self-signed", tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key})
}

// below is a certificate of the victim under an intermediate of the CA.
func (a *attack) below(change func(*x509.Certificate)) tls.Certificate {
	a.t.Helper()
	root := a.Root()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	middle := &x509.Certificate{
		SerialNumber: big.NewInt(7), Subject: pkix.Name{CommonName: "below"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	change(middle)
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(8), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, URIs: testcluster.URIs("spiffe://hexr.cloud" + victim),
	}
	middleDER, err := x509.CreateCertificate(rand.Reader, middle, root.Leaf, key.Public(), root.PrivateKey)
	if err != nil {
		a.t.Fatal(err)
	}
	leafDER, err := x509.CreateCertificate(rand.Reader, leaf, middle, key.Public(), key)
	if err != nil {
		a.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{leafDER, middleDER}, PrivateKey: key}
}
