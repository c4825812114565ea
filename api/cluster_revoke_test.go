package api_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func (l logins) issuedAt(path string, at time.Time) tls.Certificate {
	return l.Sign(func(c *x509.Certificate) { c.URIs, c.NotBefore = testcluster.URIs("spiffe://hexr.cloud"+path), at })
}

func (l logins) webWith(cert tls.Certificate) vaultCaller {
	v := vaultCallerOf(l.t, l.Cluster, "")
	v.web = testcluster.HTTPWith(l.TLSWith([]tls.Certificate{cert}))
	return v
}

// TestRevocationCoversEveryRoute derives all tokens after the cutoff, so only their origin can revoke them.
func TestRevocationCoversEveryRoute(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l, ctx, cutoff := startLogins(t, 1), t.Context(), time.Now().Add(-10*time.Minute).Truncate(time.Second)
	earlier := cutoff.Add(-time.Second)
	l.syncKeys()
	l.admitPods()
	l.putOpenAI(realKey, openAI)
	changeSetting(t, l.Cluster, "vault_api", "true")
	var login struct{ Certificate []byte }
	oldIDToken := l.request(oidctest.Claims{"iat": earlier.Unix(), "nbf": earlier.Unix()})
	l.ok(json.Unmarshal(l.post("n1", "/v1/login", oldIDToken), &login))
	nobody, broker := vaultCallerOf(t, l.Cluster, ""), l.Client(brokerPath)

	prepare := func(cert tls.Certificate, status int, says string) (check func()) {
		direct, rpc := l.webWith(cert), hexrv1.NewVaultClient(l.dial("n1", cert))
		parent := nobody.with(direct.newToken("POST auth/cert/login"))
		child := nobody.with(parent.newToken("POST auth/token/create {}"))
		token, _ := l.brokerToken("n1", audienceOf(brokerPath), cert)
		watch, err := rpc.Watch(ctx, &hexrv1.WatchRequest{})
		l.ok(err)
		_, err = watch.Recv()
		l.ok(err)
		return func() {
			if status != 200 {
				testcluster.Until(t, "the watch to close", func() bool { _, err := watch.Recv(); return err != nil })
			}
			l.webWith(cert).await("GET secrets", status, says)
			for _, holder := range []vaultCaller{parent, child} {
				holder.await("GET auth/token/lookup-self", status, says)
				holder.await("POST auth/token/create {}", status, says)
			}
			_, used := broker.Use(ctx, completion(token))
			_, checked := hexrv1.NewVaultClient(l.GRPC(brokerPath)).CheckUse(ctx, &hexrv1.CheckUseRequest{AgentToken: token})
			for _, err := range []error{used, checked} {
				if (err == nil) != (status == 200) || !strings.Contains(fmt.Sprint(err), says) {
					t.Errorf("through a broker: %v, want status %d", err, status)
				}
			}
		}
	}
	checks := []func(){
		prepare(l.issuedAt(botPath, cutoff), 200, ""),
		prepare(l.login("n1"), 200, ""),
		prepare(l.issuedAt(botPath, earlier), 403, "revoked"),
		prepare(tls.Certificate{Certificate: [][]byte{login.Certificate}, PrivateKey: l.key}, 403, "revoked"),
	}
	l.ok(l.Operator.Revoke(ctx, "spiffe://hexr.cloud"+botPath, cutoff))
	for _, check := range checks {
		check()
	}
	if answer := l.post("n1", "/v1/login", oldIDToken); !strings.Contains(string(answer), "revoked") {
		t.Errorf("a login with an old ID token: %s", answer)
	}

	jwt := completion(agentToken(t, l.Authority, botPath, audienceOf(brokerPath)))
	l.ok(l.Operator.Revoke(ctx, audienceOf(brokerPath), cutoff))
	testcluster.Until(t, "the old broker to be blamed", func() bool {
		_, err := hexrv1.NewVaultClient(l.dial("n1", l.issuedAt(brokerPath, earlier))).Use(ctx, jwt)
		return strings.Contains(fmt.Sprint(err), "revoked the broker's")
	})
	_, err := broker.Use(ctx, jwt)
	l.ok(err)
	l.ok(l.Operator.Revoke(ctx, "agent/acme", time.Now()))
	_, err = broker.Use(ctx, jwt)
	refused(t, "a JWT-SVID", err, "BLOCKED")
}

func TestRevokedCertificateHasItsOwnLimits(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l, cutoff := startLogins(t, 1), time.Now().Add(-10*time.Minute)
	l.ok(l.Operator.Revoke(t.Context(), "agent/acme/bot", cutoff))
	changeSetting(t, l.Cluster, "rate_burst", "20")
	changeSetting(t, l.Cluster, "rate_per_second", "1")
	lost, current := l.webWith(l.issuedAt(botPath, cutoff.Add(-time.Hour))), l.webWith(l.issuedAt(botPath, time.Now()))
	for range 40 {
		lost.await("GET secrets", 403, "revoked")
	}
	for range 5 {
		current.want("GET secrets", 200, "")
	}
}
