//go:build compat

package compat

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/workloadapi"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// app is the agent whose secrets need level 1.
func app(tenant string) string      { return agent(tenant, "app/main") }
func brokerOf(tenant string) string { return "/hexr/broker/" + tenant + "/b1" }

var issuerKey = oidctest.New("", "").Key

func issuerOf(tenant string) oidctest.Issuer {
	return oidctest.Issuer{URL: "https://oidc.example/" + tenant, Audience: "hexrd://" + testcluster.Domain.Name(), Key: issuerKey}
}

// putLevel1 stores a Vault object, a database password and an OAuth grant for an agent.
func (c cluster) putLevel1(tenant, name string) {
	ci, scope := c.client(provisioner(tenant)), domain+agent(tenant, name+"/*")
	put := func(path, value string, o client.PutOptions) {
		o.Scope = scope
		c.succeeds()(ci.Put(c.t.Context(), path, []byte(value), o))
	}
	put("object", `{"user":"bot"}`, client.PutOptions{Object: true})
	put("database", "a-password", client.PutOptions{Binding: &hexrv1.Binding{
		Targets: []*hexrv1.Target{{Host: "db.example", Place: hexrv1.Place_POSTGRES, Name: "bot", Database: "app"}},
	}})
	put("grant", `{"refresh_token":"a-refresh-token"}`, client.PutOptions{Binding: &hexrv1.Binding{
		Targets:  []*hexrv1.Target{{Host: "api.example", Place: hexrv1.Place_BEARER}},
		Exchange: &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: "https://id.example/token", ClientId: "id"},
	}})
}

// fillLevel1 stores an OIDC issuer, Vault objects, a database password and a renewed OAuth grant.
func (c cluster) fillLevel1(tenant string) {
	t, ok, op, issuer := c.t, c.succeeds(), c.client(operator), issuerOf(tenant)
	run(t, nil, released(t), "oidc", "add", tenant, "--kind", "kubernetes", "--issuer", issuer.URL,
		"--jwks", writeFile(t, string(issuer.JWKS())), "--admin-socket", c.admin)
	ok(op.AddIdentity(t.Context(), &hexrv1.IdentityRule{Id: domain + "/oidc/" + tenant + "/ns/prod/sa/{agent}", Class: "agent", Tenant: tenant}))

	c.putLevel1(tenant, "app")
	c.renewGrant(tenant, "second")

	ok(op.SetSetting(t.Context(), "vault_api", "true"))
	c.vault("", c.vaultToken(app(tenant)), http.MethodPost, "secret/data/nested", `{"data":{"user":"Zoë","ports":[1,2.50],"tls":{"on":true}}}`)
}

// readLevel1 logs in with the stored issuer, and uses each of fillLevel1's secrets.
func (c cluster) readLevel1(tenant string, answers map[string]string) {
	t := c.t
	_, bundle := c.credentials(operator)
	loggedIn := testcluster.Dial(t, client.Config{
		Addrs: c.addrs, OnlyAddrs: true, Timeout: time.Minute, BundleFile: writeFile(t, string(bundle)),
		TokenFile: writeFile(t, issuerOf(tenant).Token(oidctest.ServiceAccount("prod", "app"))),
	})
	s, err := loggedIn.Get(t.Context(), "object")
	check(t, err)
	answers["the object, after a login"] = fmt.Sprint(s.Object, " ", s.Text())

	token := c.vaultToken(app(tenant))
	for _, route := range []string{"secret/data/object", "secret/data/nested", "secret/metadata/nested"} {
		answers["GET "+route] = fmt.Sprint(c.vault("", token, http.MethodGet, route, "").Data)
	}
	for _, req := range []*hexrv1.UseRequest{useOfGrant(), {Path: "database", Database: "app"}} {
		u := c.use(app(tenant), brokerOf(tenant), req)
		answers["use "+req.GetPath()] = fmt.Sprintf("version %d: %q %q for %v by %v", u.Version, u.Value.Reveal(), u.ExchangeSecret.Reveal(), u.Target, u.Exchange)
	}
}

func useOfGrant() *hexrv1.UseRequest {
	return &hexrv1.UseRequest{Path: "grant", Method: http.MethodGet, Host: "api.example", Port: 443, UrlPath: "/"}
}

// use sets the request's agent token, and sends it as the broker.
func (c cluster) use(agentID, brokerID string, req *hexrv1.UseRequest) client.Used {
	c.t.Helper()
	token, err := c.client(agentID).BrokerToken(c.t.Context(), domain+brokerID)
	check(c.t, err)
	req.AgentToken = token
	used, err := c.client(brokerID).Use(c.t.Context(), req)
	check(c.t, err)
	return used
}

func (c cluster) renewGrant(tenant, refreshToken string) {
	c.t.Helper()
	broker, req, next := c.client(brokerOf(tenant)), useOfGrant(), `{"refresh_token":"`+refreshToken+`"}`
	used := c.use(app(tenant), brokerOf(tenant), req)
	lease, err := broker.RenewBegin(c.t.Context(), req.GetAgentToken(), "grant", used.Scope, used.Version)
	check(c.t, err)
	c.succeeds()(broker.RenewCommit(c.t.Context(), "grant", used.Scope, lease, client.NewValue([]byte(next))))
	if got := c.use(app(tenant), brokerOf(tenant), req).ExchangeSecret.Reveal(); string(got) != next {
		c.t.Errorf("the renewed grant is %s", got)
	}
}

// credentials returns an identity's SVID, and its trust bundle as PEM.
func (c cluster) credentials(id string) (tls.Certificate, []byte) {
	c.t.Helper()
	fetched, err := workloadapi.FetchX509Context(c.t.Context(), workloadapi.WithAddr(c.socket(id)))
	check(c.t, err)
	bundle, err := fetched.Bundles.Bundles()[0].Marshal()
	check(c.t, err)
	return testcluster.Certificate(fetched.DefaultSVID()), bundle
}

func (c cluster) vaultToken(id string) string {
	return fmt.Sprint(c.vault(id, "", http.MethodPost, "auth/cert/login", "").Auth["client_token"])
}

// vault calls one of Vault's routes at the first node, with an identity or a token.
func (c cluster) vault(id, token, method, route, body string) (answer struct{ Auth, Data map[string]any }) {
	t := c.t
	t.Helper()
	cfg := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool()}
	_, bundle := c.credentials(operator)
	cfg.RootCAs.AppendCertsFromPEM(bundle)
	if id != "" {
		svid, _ := c.credentials(id)
		cfg.Certificates = []tls.Certificate{svid}
	}
	testcluster.Until(t, method+" "+route, func() bool { // the node may not have applied vault_api yet
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+c.addrs[0]+"/v1/"+route, strings.NewReader(body))
		check(t, err)
		req.Header.Set("X-Vault-Token", token)
		resp, err := testcluster.HTTPWith(cfg).Do(req)
		check(t, err)
		defer func() { _ = resp.Body.Close() }()
		return resp.StatusCode == http.StatusNoContent || resp.StatusCode == http.StatusOK && json.NewDecoder(resp.Body).Decode(&answer) == nil
	})
	return answer
}
