package system

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestCloudCommands puts roles, gets tokens, and replaces the signing key once the issuer's URL serves the
// new one.
func TestCloudCommands(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startSingleNode(t)
	s := newScript(t, c.Dir)
	const agent, provisioner, operator = "acme/reporter", "/hexr/provisioner/acme/ann", "/hexr/operator/ann"
	s.run(provisioner, 0, "cloud", "put", "cloud/aws", "--role", "arn:aws:iam::123456789012:role/reports", "--agent", agent)
	s.run(provisioner, 0, "cloud", "put", "api-keys/openai", "--identity-provider", "i", "--service-account", "s", "--agent", agent)
	if token := s.run(agent, 0, "cloud", "token", "cloud/aws").output(); strings.Count(token, ".") != 2 {
		t.Errorf("the token is %q", token)
	}
	if out := s.run(agent, 0, "run", "--", "env").output(); !strings.Contains(out, "OPENAI_API_KEY=hexr~api-keys~openai\n") {
		t.Error("a program has no placeholder for a role in place of a key")
	}

	s.input("sk-real-1234567890").run(provisioner, 0, "put", "api-keys/openai", "--broker", "openai", "--agent", agent)
	s.run(provisioner, 0, "cloud", "put", "api-keys/openai", "--identity-provider", "i", "--service-account", "s", "--agent", agent)
	s.run(agent, exitDenied, "cloud", "token", "api-keys/openai")
	if out := s.run(agent, 0, "list").output(); strings.Count(out, "hidden cloud role") != 1 {
		t.Errorf("a list does not tell which role is for brokers alone:\n%s", out)
	}

	published := filepath.Join(c.Dir, "issuer") // `hexrd dev` has put the first key there
	env := serveIssuer(t, published)
	activate := func() (string, int) {
		r := s.try(operator, slices.Concat([]string{"env"}, env, []string{binary(t), "issuer", "activate"})...)
		return r.output(), r.code
	}
	if out, code := activate(); code == 0 || !strings.Contains(out, "no new key is ready") {
		t.Errorf("without a new key: %s", out)
	}
	s.run(operator, 0, "keys", "rotate", "signing")
	if out, code := activate(); code == 0 || !strings.Contains(out, "is not at https://issuer.hexrd.localhost") {
		t.Errorf("before it is published: %s", out)
	}
	s.run(operator, 0, "issuer", "export", published)
	if out, code := activate(); code != 0 || !strings.Contains(out, "becomes active at ") {
		t.Errorf("after that: %s", out)
	}
}

// serveIssuer serves dir at the dev cluster's issuer URL. It returns the environment variables with which a process
// reaches it.
func serveIssuer(t *testing.T, dir string) (env []string) {
	t.Helper()
	needLinux(t, "SSL_CERT_FILE")
	site, err := dev.ServeHTTPS(http.FileServer(http.Dir(dir)), "issuer.hexrd.localhost")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = site.Close() })
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, site.Certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		to, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", site.Address)
		if err != nil || r.Method != http.MethodConnect || r.Host != "issuer.hexrd.localhost:443" {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer func() { _ = to.Close() }()
		w.WriteHeader(http.StatusOK)
		from, read, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer func() { _ = from.Close() }()
		go func() { _, _ = io.Copy(to, read) }() // the server may have read a byte already
		_, _ = io.Copy(from, to)
	}))
	t.Cleanup(proxy.Close)
	return []string{"HTTPS_PROXY=" + proxy.URL, "SSL_CERT_FILE=" + ca}
}
