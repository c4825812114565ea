package broker

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestBrokerRecoversWhenItsExpiredCertificateIsRenewed(t *testing.T) {
	t.Parallel()
	s, dir := newStage(t), t.TempDir()
	id := s.Files(dir, brokerPath, time.Second)
	vault, err := client.Dial(t.Context(), client.Config{Addrs: s.Addresses(), CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = vault.Close() }()
	b := New(Config{Vault: vault, ID: "spiffe://hexr.cloud" + brokerPath})
	token, err := s.token(agentPath, b.cfg.ID)
	if err != nil {
		t.Fatal(err)
	}
	use := func() error {
		_, _, err := b.decide(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil),
			&hexrv1.UseRequest{AgentToken: token, Path: "api-keys/openai", Host: "api.openai.com", Port: 443, Method: "GET", UrlPath: "/v1/models"})
		return err
	}
	testcluster.Until(t, "the broker to blame its own certificate", func() bool {
		err := use()
		return errors.Is(err, client.ErrUnavailable) && strings.Contains(err.Error(), "the broker's own")
	})
	s.WriteSVID(dir, brokerPath, time.Hour)
	for refusals := 0; use() != nil; refusals++ {
		if refusals == 4 {
			t.Fatal("the broker keeps the connection with its old certificate")
		}
	}
}

func TestStreamOutlivesTheRenewalOfTheBrokersCertificate(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, dir := newStage(t), t.TempDir()
	id := s.Files(dir, brokerPath, time.Hour)
	vault, err := client.Dial(t.Context(), client.Config{
		Addrs: s.Addresses(), CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile, ReconnectOnRenewal: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = vault.Close() })
	checks := &countedChecks{Client: vault}
	b := New(Config{Vault: checks, ID: "spiffe://hexr.cloud" + brokerPath, Upstream: s.upstream, CheckEvery: 20 * time.Millisecond})
	s.socket = serveUntilEnd(t, "unix", s.socket+"2", b.Serve)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	cut := openStream(t, s.base+"/api.openai.com/v1/x", "api-keys/openai")

	end := s.WriteSVID(dir, brokerPath, 2*time.Hour)
	testcluster.Until(t, "the node to see the new certificate", func() bool {
		who, err := vault.WhoAmI(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return who.GetExpiresAt().AsTime().Equal(end)
	})
	before := checks.begun.Load()
	testcluster.Until(t, "more checks", func() bool { return checks.begun.Load() > before+3 || cut() })
	if cut() {
		t.Error("the renewal cut the stream")
	}
}
