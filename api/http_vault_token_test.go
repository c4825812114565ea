package api_test

import (
	"crypto/tls"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestVaultTokenLifecycle(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const read, lookup, invalid = "GET secret/data/k", "GET auth/token/lookup-self", `["permission denied","invalid token"]`
	l := startLogins(t, 3)
	l.syncKeys()
	l.admitPods()
	changeSetting(t, l.Cluster, "vault_api", "true")
	nobody := vaultCallerOf(t, l.Cluster, "")
	for _, addr := range l.Addresses() {
		nobody.at(addr).await("GET sys/health", 200, `"sealed":false`)
	}

	login := func(claims oidctest.Claims) string {
		return `POST auth/k8s/prod/login {"role":"any","jwt":"` + l.request(claims).GetToken() + `"}`
	}
	nobody.want(read, 403, "missing client token")
	nobody.want("POST auth/cert/login", 403, "client certificate")
	nobody.want(login(oidctest.Claims{"aud": "https://kubernetes.default.svc"}), 403, "audience")
	vaultCallerOf(t, l.Cluster, "/hexr/operator/ann").want("POST auth/cert/login", 403, "agent or provisioner")
	pod := nobody.with(nobody.with("stale").newToken(login(nil)))
	pod.want(`POST secret/data/k {"data":{"value":"v"}}`, 200, "")
	if rows := l.Granted("token.issue"); len(rows) == 0 || !strings.Contains(rows[0].GetDetail(), "Vault") {
		t.Errorf("the login's audit rows are %v", rows)
	}

	// A child works at once at every node, and does not outlive its parent.
	expiry, child := regexp.MustCompile(`"expire_time":"[^"]+"`), pod.with(pod.newToken(`POST auth/token/create {"ttl":"1h","explicit_max_ttl":900}`))
	first := expiry.FindString(child.want(lookup, 200, `"expire_time":"2`))
	if first >= expiry.FindString(pod.want(lookup, 200, `"policies":["agent"]`)) {
		t.Error("explicit_max_ttl was ignored")
	}
	if expiry.FindString(child.with(child.newToken(`POST auth/token/create {"period":"5m"}`)).want(lookup, 200, "")) == first {
		t.Error("period was ignored")
	}
	for _, addr := range append(l.Addresses(), l.Addresses()...) {
		child = child.with(child.at(addr).newToken(`POST auth/token/create {"ttl":"1h"}`))
		child.want(lookup, 200, first)
	}
	pod.with(pod.newToken(`POST auth/token/create {"ttl":1}`)).await(read, 403, invalid)

	// A token is good only for these routes and its own holder.
	cert := l.login("n1")
	forBroker, refused := l.brokerToken("n1", "spiffe://hexr.cloud/hexr/broker/acme/b", cert)
	nobody.with(forBroker).want(read, 403, invalid+refused)
	_, err := hexrv1.NewVaultClient(l.GRPC("/hexr/broker/acme/b")).CheckUse(t.Context(), &hexrv1.CheckUseRequest{AgentToken: pod.token})
	if status.Code(err) != codes.Unauthenticated && status.Code(err) != codes.PermissionDenied {
		t.Errorf("a broker's use of a Vault token: %v", err)
	}
	pod.want("GET secrets/k", 400, "no such mount")
	changeSetting(t, l.Cluster, "jwt_svid", "true")
	nobody.withHeader("Authorization", "Bearer "+pod.token).want("GET secrets/k", 401, `"error":{`)
	pod.with(pod.token[:len(pod.token)-8]+"AAAAAAAA").want(read, 403, invalid)
	vaultCallerOf(t, l.Cluster, "/agent/acme/other/main").with(pod.token).want(read, 403, "only one")
	both := pod
	both.web = testcluster.HTTPWith(l.TLSWith([]tls.Certificate{cert}))
	both.want(read, 200, `"v"`)

	byCertificate := nobody.with(both.newToken("POST auth/cert/login"))
	l.ok(l.Operator.RemoveOIDCIssuer(t.Context(), "k8s"))
	for _, addr := range l.Addresses() {
		for _, holder := range []vaultCaller{pod, child, byCertificate} {
			holder.at(addr).want(read, 403, "permission denied")
			holder.at(addr).await("POST auth/token/renew-self", 403, "permission denied")
		}
	}

	l.Stop("n2")
	l.Stop("n3")
	nobody.await("HEAD sys/health", 503, "")
}
