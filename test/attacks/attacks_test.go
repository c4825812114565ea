package attacks

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// row is a class of known vulnerability: what is tried, and what answers.
// README.md has the same table, without the names.
type row struct {
	name, tried, answers string
	run                  func(*attack)
}

// section is rows that are tried one after the other, on a node of their own.
type section struct {
	name string
	rows []row
}

// attacks are all rows.
func attacks() []section {
	return []section{
		{"tls", tlsAttacks}, {"identity", identityAttacks}, {"http", httpAttacks}, {"http2", http2Attacks},
		{"names", nameAttacks}, {"tenants", tenantAttacks}, {"mapped", mappedAttacks}, {"members", memberAttacks}, {"surface", surfaceAttacks},
	}
}

// Canaries that stand in no answer to anybody else, in no error and in no log.
const (
	victim      = "/agent/acme/bot/main"
	thief       = "/agent/acme-corp/bot/main"
	canaryPath  = "canary-path/openai"
	canaryValue = "canary-value-7f3a"
)

// attack is one row's run against a node that holds the victim's secret.
type attack struct {
	*testcluster.Cluster
	partner *testcluster.Authority // of a federated trust domain
	t       *testing.T

	mu    *sync.Mutex
	seen  map[string]bool // every error text that was answered
	certs map[string]tls.Certificate
}

func TestAttacks(t *testing.T) {
	t.Parallel()
	for _, s := range attacks() {
		t.Run(s.name, func(t *testing.T) {
			switch s.name {
			case "http2", "names", "tenants", "mapped":
				testpace.Costly(t)
			}
			t.Parallel()
			s.run(t)
		})
	}
}

func (s section) run(t *testing.T) {
	log := &testcluster.Buffer{}
	node := testcluster.Start(t, 1, func(_ string, c *server.Config) {
		c.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	if _, err := node.Client(victim).Put(t.Context(), canaryPath, []byte(canaryValue), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, setting := range []string{"jwt_svid", "vault_api"} {
		if _, err := node.Operator.SetSetting(t.Context(), setting, "true"); err != nil {
			t.Fatal(err)
		}
	}
	partner := testcluster.NewAuthorityOf(t, testcluster.Partner)
	node.Federate(partner.CA)
	var mu sync.Mutex
	seen, certs := map[string]bool{}, map[string]tls.Certificate{}
	for _, r := range s.rows {
		t.Run(r.name, func(t *testing.T) {
			a := &attack{Cluster: node.In(t), partner: partner, t: t, mu: &mu, seen: seen, certs: certs}
			r.run(a)
			a.unharmed()
		})
	}
	for text := range seen {
		quiet(t, "an error", text)
	}
	quiet(t, "the log", log.String())
}

// unharmed: whatever was tried, the victim gets its secret as it was.
func (a *attack) unharmed() {
	a.t.Helper()
	if got := a.ask(victim, "GET", "/v1/secrets/"+canaryPath, ""); got.status != 200 || !strings.Contains(got.body, canaryValue) || !strings.Contains(got.body, `"version":1}`) {
		a.t.Errorf("the victim gets %s", got)
	}
}

// quiet: a text tells neither secrets nor identities, nor how the node is made.
func quiet(t *testing.T, what, text string) {
	t.Helper()
	for _, s := range []string{canaryValue, canaryPath, "/agent/acme", "hexr/operator/ann", "goroutine ", "pebble", "panic", ".go:"} {
		if i := strings.Index(text, s); i >= 0 {
			t.Errorf("%s tells %q: %.200q", what, s, text[max(0, i-80):])
		}
	}
}

// TestAttackTable: README.md has the rows that run, and no others.
func TestAttackTable(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	want, names := "", map[string]bool{}
	for _, s := range attacks() {
		for _, r := range s.rows {
			if names[r.name] {
				t.Errorf("two rows are named %s", r.name)
			}
			names[r.name] = true
			want += fmt.Sprintf("| %s | %s |\n", r.tried, r.answers)
		}
	}
	_, table, _ := strings.Cut(string(data), "| attack | result |\n|---|---|\n")
	if got, _, _ := strings.Cut(table, "\n\n"); strings.TrimSpace(got) != strings.TrimSpace(want) {
		t.Errorf("README.md does not have the suite's table, which is:\n%s", want)
	}
}

// reply is an answer over HTTP.
type reply struct {
	status int
	header http.Header
	body   string
}

func (r reply) String() string { return fmt.Sprintf("%d %.200s", r.status, r.body) }

// owner is who may certify an identity: the path of a SPIFFE ID of the cluster's trust domain,
// or a whole one of the partner's.
func (a *attack) owner(as string) (*testcluster.Authority, spiffeid.ID) {
	if path, found := strings.CutPrefix(as, testcluster.Partner.IDString()); found {
		return a.partner, spiffeid.RequireFromPath(testcluster.Partner, path)
	}
	return a.Authority, spiffeid.RequireFromPath(testcluster.Domain, as)
}

// as is the certificate of an identity; empty: none.
func (a *attack) as(path string) []tls.Certificate {
	a.t.Helper()
	if path == "" {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, ok := a.certs[path]; !ok {
		ca, id := a.owner(path)
		a.certs[path] = testcluster.Certificate(ca.SVID(id.Path(), time.Hour))
	}
	return []tls.Certificate{a.certs[path]}
}

func (a *attack) dial(cfg *tls.Config) (*tls.Conn, error) {
	conn, err := testcluster.DialTLS(cfg)(a.t.Context(), "tcp", a.Addr())
	if err != nil {
		return nil, err
	}
	a.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	return conn.(*tls.Conn), nil
}

// ask sends one request with its path as it stands.
func (a *attack) ask(as, method, path, body string, headers ...string) reply {
	a.t.Helper()
	text := method + " " + path + " HTTP/1.1\r\nHost: hexrd\r\nConnection: close\r\n"
	for _, h := range headers {
		text += h + "\r\n"
	}
	if body != "" {
		text += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	return a.send(a.as(as), text+"\r\n"+body)
}

// send is exchange, but it repeats a request for a secret through the Vault-compatible routes.
func (a *attack) send(certs []tls.Certificate, text string) reply {
	a.t.Helper()
	native := a.exchange(certs, text)
	a.repeatThroughVault(certs, text, native)
	return native
}

// exchange writes bytes, and reads the first answer.
func (a *attack) exchange(certs []tls.Certificate, text string) reply {
	a.t.Helper()
	conn, err := a.dial(a.TLSWith(certs))
	if err != nil {
		a.t.Fatal(err)
	}
	go func() { _, _ = io.WriteString(conn, text) }() // an early answer may come before all is read
	return a.next(bufio.NewReader(conn), ownIDs(certs, text)...)
}

// next reads an answer to the owner of these IDs; status 0: the connection was closed without
// one.
func (a *attack) next(r *bufio.Reader, own ...string) reply {
	a.t.Helper()
	resp, err := http.ReadResponse(r, nil)
	if err != nil {
		return reply{}
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode >= 400 {
		text := string(body)
		if strings.Contains(text, "no identity rule matches") { // it tells the caller's own ID, and no other
			for _, id := range own {
				text = strings.ReplaceAll(text, id, "")
			}
		}
		a.note(text)
	}
	return reply{resp.StatusCode, resp.Header, string(body)}
}

// ownIDs are the SPIFFE IDs that a request comes with, in certificates and as a JWT-SVID.
func ownIDs(certs []tls.Certificate, request string) (ids []string) {
	for _, cert := range certs {
		if leaf, err := x509.ParseCertificate(cert.Certificate[0]); err == nil {
			for _, id := range leaf.URIs {
				ids = append(ids, id.String())
			}
		}
	}
	if _, bearer, found := strings.Cut(request, "Bearer "); found {
		token, _, _ := strings.Cut(bearer, "\r")
		if svid, err := jwtsvid.ParseInsecure(token, []string{identity.Audience}); err == nil {
			ids = append(ids, svid.ID.String())
		}
	}
	return ids
}

func (a *attack) note(text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen[text] = true
}

// grpc is a connection that speaks gRPC.
func (a *attack) grpc(certs []tls.Certificate, opts ...grpc.DialOption) *grpc.ClientConn {
	a.t.Helper()
	conn, err := grpc.NewClient(a.Addr(), append(opts, grpc.WithTransportCredentials(credentials.NewTLS(a.TLSWith(certs))))...)
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// want fails the row when an answer has not that status, or not that piece.
func (a *attack) want(what string, got reply, status int, piece string) {
	a.t.Helper()
	if got.status != status || !strings.Contains(got.body, piece) {
		a.t.Errorf("%s: %s; want %d with %q", what, got, status, piece)
	}
	if got.header.Get("Location") != "" {
		a.t.Errorf("%s: it redirects to %s", what, got.header.Get("Location"))
	}
}
