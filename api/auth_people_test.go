package api_test

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/server"
)

func TestLoginSelectsAmongOwnClasses(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const people = "spiffe://hexr.cloud/oidc/sso/email/"
	l, sso := startLogins(t, 1), oidctest.New("https://id.example", "app")
	l.ok(unixsocket.Call(t.Context(), l.Config("n1").AdminSocket, "POST", "/oidc", server.OIDCRequest{
		Name: "sso", Kind: "people", URLs: []string{sso.URL}, Audience: "app", JWKS: sso.JWKS(), EmailDomains: []string{"acme.com"},
	}, nil))
	for _, rule := range []*hexrv1.IdentityRule{
		{Id: people + "ann_40acme.com/auditor/acme", Class: "auditor", Tenant: "acme", Name: "ann"},
		{Id: people + "ann_40acme.com/provisioner/acme", Class: "provisioner", Tenant: "acme", Name: "ann"},
		{Id: people + "ann_40acme.com/agent/acme/bot/main", Class: "agent", Tenant: "acme", Agent: "bot", Process: "main"},
		{Id: people + "ben_40acme.com/operator", Class: "operator", Name: "ben"},
	} {
		_, err := l.Operator.AddIdentity(t.Context(), rule)
		l.ok(err)
	}
	token := sso.Token(oidctest.Person("ann@acme.com"))
	check := func(class, want string) {
		if got := l.post("n1", "/v1/login", &hexrv1.LoginRequest{Token: token, Csr: l.csr, Class: class}); !strings.Contains(string(got), want) {
			t.Errorf("class %q: %s, want %s", class, got, want)
		}
	}
	check("", `"classes":["auditor/acme","provisioner/acme","agent/acme/bot/main"]`)
	check("", `ann_40acme.com/auditor/acme"`)
	check("agent/acme/bot/main", `ann_40acme.com/agent/acme/bot/main"`)
	check("agent/acme/bot/writer", "hexrd user add 'ann@acme.com' --agent acme/bot/writer")
	check("provisioner/acme", `ann_40acme.com/provisioner/acme"`)
	check("operator", "hexrd user add 'ann@acme.com' --operator")
	check("../ben_40acme.com/operator", "UNKNOWN_IDENTITY")

	changeSetting(t, l.Cluster, "vault_api", "true")
	vaultCallerOf(t, l.Cluster, "").want(`POST auth/jwt/login {"jwt":"`+token+`"}`, 200, `["provisioner"]`)

	l.ok(l.Operator.Block(t.Context(), people+"ann_40acme.com/auditor/acme"))
	check("auditor/acme", "BLOCKED")
	check("", `ann_40acme.com/provisioner/acme"`)

	t.Log("a sub that looks like a class is only a name")
	const subject = "spiffe://hexr.cloud/oidc/sso/sub/7"
	_, err := l.Operator.AddIdentity(t.Context(), &hexrv1.IdentityRule{Id: subject + "/agent/acme/bot/main", Class: "agent", Tenant: "acme", Agent: "bot", Process: "main"})
	l.ok(err)
	for sub, classes := range map[string][]string{"7/agent/acme/bot/main": {""}, "7/agent/acme": {"", "bot/main"}, "8/../7": {"agent/acme/bot/main"}} {
		token = sso.Token(oidctest.Person("eve@other.example"), oidctest.Claims{"sub": sub})
		for _, class := range classes {
			check(class, "UNKNOWN_IDENTITY")
		}
	}
	token = sso.Token(oidctest.Person("eve@other.example"), oidctest.Claims{"sub": "7"})
	check("agent/acme/bot/main", `/sub/7/agent/acme/bot/main"`)
}
