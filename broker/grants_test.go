package broker

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestNewClientSecretKeepsTheGrant(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, p := newStage(t), new(rotating)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == tokenPath && r.PostFormValue("client_secret") != "new" {
			wire.WriteJSON(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
			return
		}
		p.ServeHTTP(w, r)
	})
	s.putGrant(t, credential.Grant{RefreshToken: "refresh-1", ClientSecret: "old"})
	if got := send(t, exchangedRequest(t, s.base, "/")); got.reason != "RECONNECT" {
		t.Fatalf("with the old client secret: %v", got)
	}
	scope := s.Granted("use")[0].GetScope()
	if _, err := s.Client("/hexr/provisioner/acme/ann").SetClientSecret(t.Context(), "exchanged", scope, client.NewValue([]byte("new"))); err != nil {
		t.Fatal(err)
	}
	for _, base := range []string{s.base, s.otherBroker(t)} {
		if got := send(t, exchangedRequest(t, base, "/")); got.status != http.StatusOK || p.refreshes.Load() != 1 {
			t.Errorf("got %v after %d refreshes", got, p.refreshes.Load())
		}
	}
}

func TestGrantSurvivesAnEditOfTheBrokersRule(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, ctx := newStage(t), t.Context()
	rule := &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/ns/acme/sa/broker", Class: "broker", Tenant: "acme", Name: "b"}
	restore := func() {
		if _, err := s.Operator.AddIdentity(ctx, rule); err != nil {
			t.Error(err)
		}
	}
	restore()
	vault := &refusedCommit{Client: s.Client("/ns/acme/sa/broker"), then: sync.OnceFunc(restore)}
	edited := *s
	edited.socket = serveUntilEnd(t, "unix", s.socket+"2", New(Config{Vault: vault, ID: rule.GetId(), Upstream: s.upstream}).Serve)
	p := &rotating{during: func() {
		if err := s.Operator.RemoveIdentity(ctx, rule.GetId()); err != nil {
			t.Error(err)
		}
	}}
	s.services.answers(t, p.ServeHTTP)
	s.putGrant(t, credential.Grant{RefreshToken: "refresh-1"})
	send(t, exchangedRequest(t, edited.startFront(t, agentPath, front.Config{Broker: rule.GetId()}), "/"))
	testcluster.Until(t, "the commit", func() bool { return len(s.Granted("rotate.commit")) == 1 })
	if got := send(t, exchangedRequest(t, s.base, "/")); got.status != http.StatusOK || p.refreshes.Load() != 1 {
		t.Errorf("got %v after %d refreshes", got, p.refreshes.Load())
	}
}

// refusedCommit calls then after the cluster has denied a commit.
type refusedCommit struct {
	*client.Client
	then func()
}

func (c *refusedCommit) RenewCommit(ctx context.Context, path, scope string, generation uint64, grant client.Value) (uint64, error) {
	version, err := c.Client.RenewCommit(ctx, path, scope, generation, grant)
	if errors.Is(err, client.ErrDenied) {
		c.then()
	}
	return version, err
}
