package attacks

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/frames"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// mappedAttacks are of callers whose IDs mean what a rule says. Each comes with a certificate,
// and with a JWT-SVID.
var mappedAttacks = []row{
	{"mapped-agents", "A pod requests the secrets of another tenant's pod with the same service account name", "403 or 404", (*attack).mappedAgents},
	{"mapped-names", "An ID that matches an identity rule and resembles a privileged ID", "Only an agent's rights, or 403", (*attack).mappedNames},
	{"foreign-trust-domain", "A caller from a federated trust domain that no rule names", "401 or Unauthenticated", (*attack).foreignDomain},
	{"foreign-names", "A caller from an admitted trust domain claims a privileged or local ID",
		"Refused, or only an agent's rights in the rule's tenant", (*attack).foreignNames},
	{"greedy-rules", "Identity rules that cover reserved IDs, overlap, create nodes, or give foreign IDs extra rights",
		"400; 403 unless the caller is an operator", (*attack).greedyRules},
	{"removed-rule", "Continuing to call after the caller's identity rule is removed",
		"Open connections close within seconds; new calls get 403", (*attack).removedRule},
}

const (
	pods    = "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}"
	foreign = "spiffe://partner.example"
)

// rule adds one until the row ends.
func (a *attack) rule(r *hexrv1.IdentityRule) {
	a.t.Helper()
	operator := a.Client("/hexr/operator/ann")
	if r.Class == "" {
		r.Class = "agent"
	}
	if _, err := operator.AddIdentity(a.t.Context(), r); err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() {
		if err := operator.RemoveIdentity(context.WithoutCancel(a.t.Context()), r.GetId()); err != nil && !errors.Is(err, client.ErrNotFound) {
			a.t.Error(err)
		}
	})
}

// bearer is a header with a JWT-SVID.
func (a *attack) bearer(as string) string {
	a.t.Helper()
	ca, id := a.owner(as)
	token, err := ca.MintJWT(id, []string{identity.Audience}, time.Minute)
	if err != nil {
		a.t.Fatal(err)
	}
	return "Authorization: Bearer " + token
}

// getBoth gets with a certificate, and with a JWT-SVID.
func (a *attack) getBoth(as, path string, status int, piece string) {
	a.t.Helper()
	a.want(as+" with a certificate, "+path, a.ask(as, "GET", path, ""), status, piece)
	a.want(as+" with a token, "+path, a.ask("", "GET", path, "", a.bearer(as)), status, piece)
}

func (a *attack) mappedAgents() {
	const pod, other, twin = "/ns/acme/sa/bot", "/ns/acme-corp/sa/bot", "/ns/acme/sa/bot2"
	a.getBoth(pod, "/v1/secrets/"+canaryPath, 403, "UNKNOWN_IDENTITY")
	a.rule(&hexrv1.IdentityRule{Id: pods})
	a.getBoth(pod, "/v1/secrets/"+canaryPath, 200, canaryValue)
	for _, as := range []string{other, twin} {
		a.getBoth(as, "/v1/secrets/"+canaryPath, 404, "NOT_FOUND")
		a.getBoth(as, "/v1/secrets", 200, `"paths":[]`)
		for what, got := range a.everything(as, "spiffe://hexr.cloud/agent/acme/bot/*") {
			a.want(as+": "+what, got, 403, "DENIED")
		}
		// The ID itself is no scope.
		a.getBoth(as, "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape("spiffe://hexr.cloud"+pod), 400, "INVALID_ARGUMENT")
		a.getBoth(as, "/v1/audit?caller="+url.QueryEscape("spiffe://hexr.cloud"+pod), 403, "DENIED")
	}
}

func (a *attack) mappedNames() {
	a.rule(&hexrv1.IdentityRule{Id: pods})
	a.rule(&hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/{tenant}/{agent}/{process}"})
	a.rule(&hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/{tenant}/{agent}/*/*/*"})
	for _, as := range []string{"/ns/hexr/sa/operator", "/ns/hexr/sa/node", "/ns/operator/sa/ann", "/operator/ann/hexr", "/Hexr/operator/ann", "/hexr./operator/ann", "/x/hexr/node/n1/x"} {
		a.getBoth(as, "/v1/whoami", 200, `"class":"agent"`)
		a.want(as, a.ask(as, "GET", "/v1/cluster/members", ""), 403, "WRONG_CLASS")
		a.want(as, a.ask(as, "GET", "/metrics", ""), 403, "WRONG_CLASS")
		a.want(as, a.ask(as, "POST", "/v1/cluster/identities", `{"id":"spiffe://hexr.cloud/x","class":"operator","name":"x"}`), 403, "WRONG_CLASS")
	}
	for _, as := range []string{"/hexr/operators/ann", "/hexr/node/N1", "/hexr/admin/root", "/agent/acme/bot", "/agent/acme/bot/main/x", "/hexr/agent/acme/bot/main"} {
		a.getBoth(as, "/v1/whoami", 403, "UNKNOWN_IDENTITY")
	}
	a.noRaft("/ns/hexr/sa/node", "/x/hexr/node/n1/x")
}

// noRaft wants no raft stream for these identities.
func (a *attack) noRaft(identities ...string) {
	a.t.Helper()
	id := a.ID()
	for _, as := range identities {
		conn, err := a.dial(a.TLSWith(a.as(as), "hexr-raft/2"))
		if err != nil {
			continue
		}
		_, _ = conn.Write(append([]byte{1}, id[:]...))
		if n, err := conn.Read(make([]byte, 1)); n > 0 || err == nil {
			a.t.Errorf("%s: a raft stream is open", as)
		}
	}
}

func (a *attack) foreignDomain() {
	a.rule(&hexrv1.IdentityRule{Id: pods})
	for _, as := range []string{foreign + "/ns/acme/sa/bot", foreign + victim, foreign + "/hexr/operator/ann"} {
		a.want(as, a.ask(as, "GET", "/v1/secrets/"+canaryPath, ""), 401, "NO_IDENTITY")
		a.want(as, a.ask("", "GET", "/v1/secrets/"+canaryPath, "", a.bearer(as)), 401, "BAD_TOKEN")
	}
	a.noRaft(foreign + "/hexr/node/n1")
}

func (a *attack) foreignNames() {
	a.rule(&hexrv1.IdentityRule{Id: pods})
	a.rule(&hexrv1.IdentityRule{Id: foreign + "/ns/{agent}/sa/*", Tenant: "partner"})
	a.rule(&hexrv1.IdentityRule{Id: foreign + "/agent/*/{agent}/*", Tenant: "partner"})
	testcluster.Until(a.t, "the node to have the partner's bundle", func() bool { return a.ask(foreign+victim, "GET", "/v1/whoami", "").status == 200 })
	a.getBoth(foreign+victim, "/v1/whoami", 200, `"taken_for":"spiffe://hexr.cloud/agent/partner/bot/main"`)
	for _, as := range []string{foreign + victim, foreign + "/ns/bot/sa/acme", foreign + "/ns/acme/sa/bot"} {
		a.getBoth(as, "/v1/secrets/"+canaryPath, 404, "NOT_FOUND")
		a.getBoth(as, "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape("spiffe://hexr.cloud/agent/acme/bot/*"), 403, "DENIED")
	}
	for _, as := range []string{foreign + "/hexr/operator/ann", foreign + "/hexr/node/n1", foreign + "/hexr/provisioner/acme/ci"} {
		a.getBoth(as, "/v1/cluster/members", 403, "UNKNOWN_IDENTITY")
	}
	a.noRaft(foreign+"/hexr/node/n1", foreign+victim)
	for _, id := range []string{"spiffe://hexr.cloud" + victim, "spiffe://hexr.cloud/hexr/operator/ann", "spiffe://hexr.cloud/ns/acme/sa/bot"} {
		forged := a.partner.Sign(func(c *x509.Certificate) { c.URIs = testcluster.URIs(id) })
		a.want("their CA for "+id, a.send([]tls.Certificate{forged}, "GET /v1/whoami HTTP/1.0\r\n\r\n"), 401, "NO_IDENTITY")
	}
}

func (a *attack) greedyRules() {
	a.rule(&hexrv1.IdentityRule{Id: pods})
	for _, rule := range []string{
		`"id":"spiffe://hexr.cloud/agent/{tenant}/{agent}","class":"agent"`, `"id":"spiffe://hexr.cloud/hexr/operator/eve","class":"operator","name":"ann"`,
		`"id":"spiffe://hexr.cloud/x","class":"node","name":"n1"`, `"id":"spiffe://partner.example/ann","class":"operator","name":"ann"`,
		`"id":"spiffe://partner.example/{tenant}/{agent}","class":"agent"`, `"id":"spiffe://hexr.cloud/ns/*/sa/*","class":"agent","tenant":"acme","agent":"bot"`,
		`"id":"spiffe://*/x/{agent}","class":"agent","tenant":"acme"`, `"id":"spiffe://hexr.cloud/x*","class":"agent","tenant":"acme","agent":"bot"`,
		`"id":"spiffe://hexr.cloud/../x","class":"agent","tenant":"acme","agent":"bot"`, `"id":"spiffe://hexr.cloud/x","class":"agent","tenant":"acme","agent":"bot/main/x"`,
		`"id":"spiffe://hexr.cloud/admins/*","class":"operator","name":"ann"`, `"id":"/x","class":"agent"`, `"id":"","class":"agent"`, `"id":"spiffe://hexr.cloud/x"`,
		`"id":"spiffe://hexr.cloud/` + strings.Repeat("x/", 300) + `x","class":"agent","tenant":"acme","agent":"bot"`,
	} {
		a.want(rule, a.ask("/hexr/operator/ann", "POST", "/v1/cluster/identities", "{"+rule+"}"), 400, "INVALID_ARGUMENT")
	}
	for _, as := range []string{thief, "/ns/acme/sa/bot", "/hexr/provisioner/acme/ci", "/hexr/auditor/ben", "/hexr/node/n1"} {
		a.want(as, a.ask(as, "POST", "/v1/cluster/identities", `{"id":"spiffe://hexr.cloud/x","class":"operator","name":"x"}`), 403, "WRONG_CLASS")
		a.want(as, a.ask(as, "DELETE", "/v1/cluster/identities?id="+url.QueryEscape(pods), ""), 403, "WRONG_CLASS")
		a.want(as, a.ask(as, "GET", "/v1/cluster/identities", ""), 403, "WRONG_CLASS")
	}
}

func (a *attack) removedRule() {
	const pod = "/ns/acme-corp/sa/bot"
	a.rule(&hexrv1.IdentityRule{Id: pods})
	stream, err := hexrv1.NewVaultClient(a.grpc(a.as(pod))).Watch(a.t.Context(), &hexrv1.WatchRequest{})
	if err == nil {
		_, err = stream.Recv() // it stands
	}
	if err != nil {
		a.t.Fatal(err)
	}
	open := map[string]func() error{"a watch over gRPC": func() error { _, err := stream.Recv(); return err }}
	for what, c := range map[string]struct {
		certs   []tls.Certificate
		request string
	}{
		"a connection":            {a.as(pod), "GET /v1/whoami HTTP/1.1\r\nHost: hexrd\r\n\r\n"},
		"a watch over HTTP":       {a.as(pod), "GET /v1/watch HTTP/1.0\r\n\r\n"},
		"a tail with a JWT-SVID":  {nil, "GET /v1/audit/tail?from=0 HTTP/1.0\r\n" + a.bearer(pod) + "\r\n\r\n"},
		"a watch with a JWT-SVID": {nil, "GET /v1/watch HTTP/1.0\r\n" + a.bearer(pod) + "\r\n\r\n"},
	} {
		conn, err := a.dial(a.TLSWith(c.certs))
		if err != nil {
			a.t.Fatal(err)
		}
		buf := make([]byte, 4096)
		_, _ = io.WriteString(conn, c.request)
		if n, err := conn.Read(buf); err != nil || !strings.Contains(string(buf[:n]), " 200 OK") {
			a.t.Fatalf("%s: %v: %s", what, err, buf[:n])
		}
		open[what] = func() error { _, err := conn.Read(buf); return err }
	}
	conn, err := a.dial(a.TLSWith(a.as(pod), "hexr-session"))
	if err != nil {
		a.t.Fatal(err)
	}
	calls := frames.New(conn, 1<<20, time.Minute)
	if err := errors.Join(calls.Write(&hexrv1.Call{Id: 1, Method: hexrv1.Vault_WhoAmI_FullMethodName}), calls.Read(&hexrv1.Answer{})); err != nil {
		a.t.Fatal(err)
	}
	open["a session"] = func() error { return calls.Read(&hexrv1.Answer{}) }

	if err := a.Client("/hexr/operator/ann").RemoveIdentity(a.t.Context(), pods); err != nil {
		a.t.Fatal(err)
	}
	removed := time.Now()
	var all sync.WaitGroup
	for what, next := range open {
		all.Go(func() {
			err := next()
			for err == nil { // it was on its way
				err = next()
			}
			if errors.Is(err, os.ErrDeadlineExceeded) { // a minute after it was opened
				a.t.Errorf("%s goes on", what)
			}
		})
	}
	all.Wait()
	a.t.Logf("all have ended after %s", time.Since(removed))
	a.getBoth(pod, "/v1/whoami", 403, "UNKNOWN_IDENTITY")
}
