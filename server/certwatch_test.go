package server_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

func fetchPage(t *testing.T, c *http.Client, url string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// TestExpiringCertificates: every node warns about a certificate that one node has seen, until it is renewed or its holder is blocked.
func TestExpiringCertificates(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const day, prefix = 24 * time.Hour, "spiffe://hexr.cloud"
	c := testcluster.Start(t, 3)
	call := func(node, path string, age, left time.Duration) {
		cert := c.Sign(func(cert *x509.Certificate) {
			cert.URIs, cert.NotBefore, cert.NotAfter = testcluster.URIs(prefix+path), time.Now().Add(-age), time.Now().Add(left)
		})
		fetchPage(t, testcluster.HTTPWith(c.TLSWith([]tls.Certificate{cert})), "https://"+c.Config(node).Bind+"/v1/whoami")
	}
	warns := func(node string, want ...string) {
		t.Helper()
		operator := c.Client("/hexr/operator/ann", node)
		testcluster.Until(t, node+" to warn about "+strings.Join(want, ", "), func() bool {
			m, err := operator.Members(t.Context())
			var got []string
			for _, cert := range m.GetExpiringCertificates() {
				got = append(got, strings.TrimPrefix(cert.GetSpiffeId(), prefix))
			}
			return err == nil && slices.Equal(got, want)
		})
	}
	call("n2", "/hexr/operator/ben", 340*day, 25*day)
	call("n2", "/hexr/witness/w", 360*day, 5*day)
	call("n2", "/hexr/auditor/has-time", 330*day, 35*day)
	call("n2", "/hexr/auditor/short-lived", day, time.Hour)
	call("n2", "/agent/acme/bot/main", 360*day, 4*day)
	warns("n1", "/agent/acme/bot/main", "/hexr/witness/w", "/hexr/operator/ben")
	if _, page := fetchPage(t, c.HTTP("/hexr/scraper/p"), "https://"+c.Addr()+"/metrics"); !strings.Contains(page, "hexrd_certificates_expiring 2\n") || strings.Contains(page, "acme") {
		t.Error("the metric must count two certificates, and leave out the agent")
	}

	c.Stop("n2")
	c.StartNode("n2")
	call("n3", "/hexr/witness/w", time.Minute, 365*day)
	call("n3", "/agent/acme/bot/main", time.Minute, 365*day)
	warns("n2", "/hexr/operator/ben")
	if err := c.Client("/hexr/operator/ann").Block(t.Context(), prefix+"/hexr/operator/ben"); err != nil {
		t.Fatal(err)
	}
	warns("n1")

	call("n1", "/hexr/backup/b", 100*day, 265*day)
	if err := c.Operator.Revoke(t.Context(), prefix+"/hexr/backup/b", time.Now().Add(-90*day)); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "a warning that the revoked certificate does not hide", func() bool {
		call("n1", "/hexr/backup/b", 80*day, day)
		m, err := c.Operator.Members(t.Context())
		return err == nil && len(m.GetExpiringCertificates()) == 1
	})
}

// TestExpiredCA: a single node loses no quorum when its CA expires, but no caller can reach it any more.
func TestExpiredCA(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	files := c.Files(t.TempDir(), "/hexr/node/n1", time.Hour)
	files.PollInterval = 10 * time.Millisecond
	c.Add("n1", func(_ string, cfg *server.Config) { cfg.Identity = files })
	c.Begin("n1")
	for _, step := range []struct {
		left   time.Duration
		status int
	}{{time.Hour, http.StatusOK}, {2 * time.Second, http.StatusServiceUnavailable}, {time.Hour, http.StatusOK}} {
		ca := c.Root()
		ca.Leaf.NotAfter = time.Now().Add(step.left)
		der, err := x509.CreateCertificate(rand.Reader, ca.Leaf, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
		if err == nil {
			err = testcluster.Replace(files.BundleFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		}
		if err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, http.StatusText(step.status), func() bool {
			status, _ := fetchPage(t, c.HTTP(""), "https://"+c.Addr()+"/health/ready")
			return status == step.status
		})
	}
}
