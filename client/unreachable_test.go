package client_test

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// expiring is the address of a node whose SVID is valid for a second.
func expiring(t *testing.T, a *testcluster.Authority) string {
	t.Helper()
	id := a.Files(t.TempDir(), "/hexr/node/n9", time.Second)
	cert, err := tls.LoadX509KeyPair(id.CertFile, id.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, conn) // shakes hands first
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

// TestWhyNoNodeAnswers: what stands in the way is told apart, for calls of both kinds.
func TestWhyNoNodeAnswers(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	other := testcluster.NewAuthority(t)
	nobody, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	refused := nobody.Addr().String()
	if err := nobody.Close(); err != nil {
		t.Fatal(err)
	}
	files := func(a *testcluster.Authority, life time.Duration) client.Config {
		id := a.Files(t.TempDir(), "/agent/acme/bot/main", life)
		return client.Config{CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile}
	}
	foreign := files(c.Authority, time.Hour)
	testcluster.WriteBundle(t, foreign.BundleFile, other)
	for want, cfg := range map[string]struct {
		addr string
		client.Config
	}{
		"connection refused: check that the node is running": {refused, files(c.Authority, time.Hour)},
		"unknown host name": {"node.invalid:7443", files(c.Authority, time.Hour)},
		"trust bundle":      {c.Addr(), foreign},
		"own SVID has expired: renew the certificate files": {refused, files(c.Authority, time.Second)},
		"the node's certificate or its CA has expired":      {expiring(t, c.Authority), files(c.Authority, time.Hour)},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			cfg.Addrs = []string{cfg.addr}
			cl, err := client.Dial(t.Context(), cfg.Config)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = cl.Close() }()
			testcluster.Until(t, "the reason", func() bool { // an SVID takes a second to expire
				_, err1 := cl.Get(t.Context(), "k")
				_, err2 := cl.Status(t.Context())
				err3 := cl.Watch(t.Context(), client.WatchOptions{}, func(*hexrv1.WatchEvent) error { return nil })
				for _, err := range []error{err1, err2, err3} {
					if err == nil || !strings.Contains(err.Error(), want) {
						return false
					}
				}
				return true
			})
		})
	}
}

// TestWhyFilesAreNoIdentity: a file that is not there is told apart from a certificate that is no SVID.
func TestWhyFilesAreNoIdentity(t *testing.T) {
	t.Parallel()
	id := testcluster.NewAuthority(t).Files(t.TempDir(), "/hexr/operator/ann", time.Hour)
	for want, cfg := range map[string]client.Config{
		"key.missing: no such file":    {CertFile: id.CertFile, KeyFile: "key.missing", BundleFile: id.BundleFile},
		"bundle.missing: no such file": {CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: "bundle.missing"},
		"CA:FALSE":                     {CertFile: id.BundleFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile},
	} {
		cfg.Addrs = []string{"node.invalid:7443"}
		if _, err := client.Dial(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
