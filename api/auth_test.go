package api_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/server"
)

const podRule = "spiffe://hexr.cloud/oidc/k8s/ns/{tenant}/sa/{agent}"

// logins is a cluster with the issuer k8s, which has no keys and no rule yet.
type logins struct {
	*runningNode
	issuer oidctest.Issuer
	key    *ecdsa.PrivateKey
	csr    []byte
}

func startLogins(t *testing.T, nodes int, configure ...func(id string, c *server.Config)) (l logins) {
	l.runningNode, l.issuer = &runningNode{testcluster.Start(t, nodes, configure...), t}, oidctest.New("https://issuer.example", "hexrd://hexr.cloud")
	var err error
	l.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	l.ok(err)
	l.csr, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{URIs: testcluster.URIs("spiffe://hexr.cloud/hexr/operator/ignored")}, l.key)
	l.ok(err)
	l.ok(unixsocket.Call(t.Context(), l.Config("n1").AdminSocket, "POST", "/oidc", server.OIDCRequest{Name: "k8s", Kind: "kubernetes", URLs: []string{l.issuer.URL}}, nil))
	return l
}

func (l logins) ok(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l logins) syncKeys() (changed bool) {
	changed, err := l.Client("/hexr/keysync/s").SetOIDCKeys(l.t.Context(), "k8s", l.issuer.URL, l.issuer.JWKS())
	l.ok(err)
	return changed
}

func (l logins) admitPods() {
	_, err := l.Operator.AddIdentity(l.t.Context(), &hexrv1.IdentityRule{Id: podRule, Class: "agent"})
	l.ok(err)
}

func (l logins) request(claims oidctest.Claims) *hexrv1.LoginRequest {
	return &hexrv1.LoginRequest{Token: l.issuer.Token(oidctest.ServiceAccount("acme", "bot"), claims), Csr: l.csr}
}

func (l logins) dial(node string, certs ...tls.Certificate) *grpc.ClientConn {
	conn, err := grpc.NewClient(l.Addresses(node)[0], grpc.WithTransportCredentials(credentials.NewTLS(l.TLSWith(certs))))
	l.ok(err)
	l.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// post returns the body of the first answer that is not about an election or a lagging node.
func (l logins) post(node, route string, body any, certs ...tls.Certificate) (answer []byte) {
	text, err := json.Marshal(body)
	l.ok(err)
	testcluster.Until(l.t, "an answer to "+route, func() bool {
		resp, err := testcluster.HTTPWith(l.TLSWith(certs)).Post("https://"+l.Addresses(node)[0]+route, "application/json", bytes.NewReader(text))
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		answer, err = io.ReadAll(resp.Body)
		return err == nil && resp.StatusCode != http.StatusServiceUnavailable
	})
	return answer
}

func (l logins) login(node string) tls.Certificate {
	l.t.Helper()
	var got struct{ Certificate []byte }
	if answer := l.post(node, "/v1/login", l.request(nil)); json.Unmarshal(answer, &got) != nil || got.Certificate == nil {
		l.t.Fatalf("%s", answer)
	}
	return tls.Certificate{Certificate: [][]byte{got.Certificate}, PrivateKey: l.key}
}

func (l logins) brokerToken(node, audience string, cert tls.Certificate) (token, reason string) {
	var got struct {
		Token string
		Error struct{ Reason string }
	}
	l.ok(json.Unmarshal(l.post(node, "/v1/broker-tokens", map[string]string{"audience": audience}, cert), &got))
	return got.Token, got.Error.Reason
}

// TestLoginRefusalsSayWhatToDo follows the refusals from a new issuer to a working login.
func TestLoginRefusalsSayWhatToDo(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := startLogins(t, 1)
	want := func(req *hexrv1.LoginRequest, code codes.Code, text string) {
		t.Helper()
		resp, err := hexrv1.NewAuthClient(l.dial("n1")).Login(t.Context(), req)
		if status.Code(err) != code || !strings.Contains(fmt.Sprint(resp.GetSpiffeId(), err), text) {
			t.Errorf("%v, want %v with %q", err, code, text)
		}
	}
	want(l.request(oidctest.Claims{"iss": "https://other.example"}), codes.Unauthenticated, "hexrd oidc add")
	want(l.request(nil), codes.Unavailable, "hexrd oidc sync")
	if m := l.Metrics("n1"); !strings.Contains(m, "\nhexrd_oidc_keys_age_seconds ") || strings.Contains(m, "\nhexrd_oidc_keys_age_seconds 0\n") {
		t.Error("an issuer that was never synced has no age")
	}
	if !l.syncKeys() || l.syncKeys() {
		t.Error("only the first sync should change the keys")
	}
	issuers, err := l.Operator.OIDCIssuers(t.Context())
	l.ok(err)
	if rows := l.Granted("identity.add"); len(rows) != 2 || !strings.Contains(fmt.Sprint(rows), "+"+issuers[0].GetKeySets()[0].GetThumbprints()[0]) {
		t.Errorf("want a row for the issuer, and one with its key: %v", rows)
	}
	_, err = l.Client("/hexr/keysync/s").SetOIDCKeys(t.Context(), "k8s", l.issuer.URL, []byte(`{"keys": []}`))
	refused(t, "no keys", err, "INVALID_ARGUMENT")
	want(l.request(nil), codes.PermissionDenied, "`hexrd identity add '"+podRule+"'`")
	l.admitPods()
	want(&hexrv1.LoginRequest{Token: l.request(nil).GetToken(), Csr: []byte("text")}, codes.InvalidArgument, "csr")
	want(l.request(oidctest.Claims{"exp": 1 << 40}), codes.OK, "spiffe://hexr.cloud/oidc/k8s/ns/acme/sa/bot")
	if rows := l.Granted("token.issue"); len(rows) != 1 || !strings.HasPrefix(rows[0].GetDetail(), "login ") || rows[0].GetTakenFor() != audienceOf(botPath) {
		t.Errorf("want one row for the login: %v", rows)
	}
	l.ok(l.Operator.Block(t.Context(), "agent/acme/bot"))
	want(l.request(nil), codes.PermissionDenied, "blocked")
}

func TestBrokerTokens(t *testing.T) {
	t.Parallel()
	l := startLogins(t, 1)
	l.putOpenAI(realKey, openAI)
	svid := l.SVID(botPath, 10*time.Minute)
	token, _ := l.brokerToken("n1", audienceOf(brokerPath), testcluster.Certificate(svid))
	parsed, err := jwtsvid.ParseInsecure(token, []string{audienceOf(brokerPath)})
	if l.ok(err); !parsed.Expiry.Equal(svid.Certificates[0].NotAfter) {
		t.Errorf("the token expires at %v, and its certificate at %v", parsed.Expiry, svid.Certificates[0].NotAfter)
	}
	_, err = l.Client(brokerPath).Use(t.Context(), completion(token))
	l.ok(err)
	refused(t, "another broker", checkUse(t.Context(), l.Client("/hexr/broker/acme/b2"), token), "BAD_AGENT_TOKEN")
	l.issuer.Key.KeyID = "hexrd-login:9000000000000000000"
	refused(t, "a key from the future", checkUse(t.Context(), l.Client(brokerPath), l.issuer.Token()), "BAD_AGENT_TOKEN")
	for audience, want := range map[string]string{audienceOf("/hexr/broker/other/b1"): "DENIED", audienceOf(provisionerPath): "DENIED", "hexr-vault": "INVALID_ARGUMENT"} {
		if _, reason := l.brokerToken("n1", audience, testcluster.Certificate(svid)); reason != want {
			t.Errorf("%s: %q, want %s", audience, reason, want)
		}
	}
}

// TestLoginsAreRevoked: a login survives the restart of its node, but not the removal of that node or of its issuer.
func TestLoginsAreRevoked(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := startLogins(t, 3)
	l.syncKeys()
	l.admitPods()
	l.putOpenAI(realKey, openAI)
	fromN1, fromN3, broker := l.login("n1"), l.login("n3"), l.Client(brokerPath, "n2")
	l.Stop("n1")
	l.StartNode("n1")
	for _, c := range []struct {
		cert   tls.Certificate
		revoke func() error
		want   string
	}{
		{fromN3, func() error { return l.Operator.RemoveMember(t.Context(), "n3") }, "LOGIN_ENDED"},
		{fromN1, func() error { return l.Operator.RemoveOIDCIssuer(t.Context(), "k8s") }, "ISSUER_REMOVED"},
	} {
		token, _ := l.brokerToken("n1", audienceOf(brokerPath), c.cert)
		_, err := broker.Use(t.Context(), completion(token))
		l.ok(err)
		watch, err := hexrv1.NewVaultClient(l.dial("n2", c.cert)).Watch(t.Context(), &hexrv1.WatchRequest{})
		l.ok(err)
		_, err = watch.Recv()
		l.ok(err)

		l.ok(c.revoke())
		_, err = broker.Use(t.Context(), completion(token))
		refused(t, "a use", err, "BAD_AGENT_TOKEN")
		if _, reason := l.brokerToken("n2", audienceOf(brokerPath), c.cert); reason != c.want {
			t.Errorf("%q, want %s", reason, c.want)
		}
		testcluster.Until(t, "the watch to close", func() bool {
			_, err := watch.Recv()
			return err != nil
		})
	}
}

// TestFloodOfBadTokens: the node closes the flood's connections, records nothing, and serves a login from the same address.
func TestFloodOfBadTokens(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := startLogins(t, 1)
	l.syncKeys()
	l.admitPods()
	forger := l
	forger.issuer.Key.Key = l.key
	bad := []*hexrv1.LoginRequest{forger.request(nil), l.request(oidctest.Claims{"aud": "vault"}), {Token: "text", Csr: l.csr}}
	if _, err := hexrv1.NewAuthClient(l.dial("n1")).Login(t.Context(), &hexrv1.LoginRequest{Token: strings.Repeat("a", 1<<20)}); status.Code(err) != codes.Unavailable {
		t.Errorf("the node read 1 MiB from a stranger: %v", err)
	}
	var conns []*grpc.ClientConn
	var flood sync.WaitGroup
	for i := range 32 {
		conn := l.dial("n1")
		for range 8 {
			flood.Go(func() {
				if _, err := hexrv1.NewAuthClient(conn).Login(t.Context(), bad[i%len(bad)]); err == nil {
					t.Error("a bad token logged in")
				}
			})
		}
		conns = append(conns, conn)
	}
	l.login("n1")
	flood.Wait()
	for _, conn := range conns {
		testcluster.Until(t, "the connection to close", func() bool { return conn.GetState() != connectivity.Ready })
	}
	l.Stop("n1") // it records the callers that it refused
	l.StartNode("n1")
	rows := map[string]int{}
	for row, err := range l.Operator.AuditQuery(t.Context(), &hexrv1.QueryRequest{}) {
		l.ok(err)
		rows[row.GetOperation()]++
	}
	if rows["token.issue"] != 1 || rows["throttled"]+rows["identity.refused"] != 0 {
		t.Errorf("want only the good login: %v", rows)
	}
}
