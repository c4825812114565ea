//go:build oauth

package oauth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

var hosts = []string{"id.acme.test", "mcp.acme.test", "api.acme.test", "github.com", "api.github.com", "uploads.github.com"}

// prelude defines the people of a test's shell commands. An agent's requests either reach the broker or are refused.
const prelude = `
provisioner() { hexrd dev exec /hexr/provisioner/acme/ann -- hexrd "$@"; }
operator() { hexrd dev exec /hexr/operator/olga -- hexrd "$@"; }
auditor() { hexrd dev exec /hexr/auditor/ben -- hexrd "$@"; }
agent() { hexrd run --as acme/bot --proxy --others deny --env T="$1" -- sh -ec "$2"; }
`

// world is a dev cluster of three nodes, and one HTTPS server on loopback that answers for all hosts.
// When the test ends, no command's output and no log may contain a credential.
type world struct {
	dir    string
	env    []string
	routes *http.ServeMux
	proxy  string          // URL of an HTTPS proxy that leads only to the server
	direct *http.Transport // also leads only there

	credentials sync.Map // a set of strings
	printed     testcluster.Buffer
}

func newWorld(t *testing.T) *world {
	tools := os.Getenv("HEXRD_OAUTH")
	if tools == "" {
		t.Fatal("use `make test-oauth`")
	}
	w := &world{dir: t.TempDir(), routes: http.NewServeMux()}
	w.env = append(w.serve(t), "HOME="+w.dir, dev.DirEnv+"="+w.dir+"/dev", "GIT_CONFIG_NOSYSTEM=1", "GIT_TERMINAL_PROMPT=0",
		"GH_NO_UPDATE_NOTIFIER=1", "PATH="+filepath.Dir(os.Getenv("HEXRD_BIN"))+":"+tools+"/gh/bin:"+os.Getenv("PATH"))
	t.Cleanup(func() { w.checkForLeaks(t) })
	w.start(t, "hexrd dev --nodes 3")
	testcluster.Until(t, "the dev cluster", func() bool { return w.command("hexrd dev nodes").Run() == nil })
	return w
}

// serve returns the variables that lead brokers and other programs to the server.
func (w *world) serve(t *testing.T) []string {
	server, err := dev.ServeHTTPS(w.routes, hosts...)
	must(t, err)
	t.Cleanup(func() { _ = server.Close() })
	proxy := httptest.NewServer(tunnelTo(server.Address))
	t.Cleanup(proxy.Close)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(server.Certificate)
	w.proxy = proxy.URL
	w.direct = &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", server.Address) },
	}
	var pairs []string
	for _, host := range hosts {
		pairs = append(pairs, host+":443="+server.Address)
	}
	ca := w.write(t, "ca.pem", string(server.Certificate))
	return []string{"HEXRD_CONNECT_TO=" + strings.Join(pairs, ","), "HEXRD_PRIVATE=127.0.0.1/32", "HEXRD_UPSTREAM_CA=" + ca,
		"HTTPS_PROXY=" + w.proxy, "SSL_CERT_FILE=" + ca}
}

func tunnelTo(address string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || !slices.Contains(hosts, r.URL.Hostname()) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server, err := net.Dial("tcp", address)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer server.Close()
		caller, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		_, _ = io.WriteString(caller, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			defer caller.Close()
			_, _ = io.Copy(caller, server)
		}()
		_, _ = io.Copy(server, caller)
	}
}

func (w *world) command(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", prelude+line)
	cmd.Dir, cmd.Env = w.dir, w.env
	return cmd
}

// start runs a program until the test ends, and returns its output so far.
func (w *world) start(t *testing.T, program string) *testcluster.Buffer {
	var out testcluster.Buffer
	cmd := w.command("exec " + program)
	cmd.Stdout = io.MultiWriter(&out, &w.printed)
	cmd.Stderr = cmd.Stdout
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	return &out
}

// shell runs a command line, which must succeed and print all the wanted texts. It returns both output streams.
func (w *world) shell(t *testing.T, line string, wanted ...string) string {
	t.Helper()
	out, err := w.command(line).CombinedOutput()
	_, _ = w.printed.Write(out)
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	for _, want := range wanted {
		if !strings.Contains(string(out), want) {
			t.Errorf("%s did not print %q:\n%s", line, want, out)
		}
	}
	return string(out)
}

func (w *world) write(t *testing.T, name, text string) (file string) {
	t.Helper()
	file = filepath.Join(w.dir, name)
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// secret registers a credential that must never be printed.
func (w *world) secret(credential string) string {
	w.credentials.Store(credential, true)
	return credential
}

func (w *world) checkForLeaks(t *testing.T) {
	w.shell(t, "find dev -name '*.log' -exec cat {} +")
	printed := w.printed.String()
	for credential := range w.credentials.Range {
		if strings.Contains(printed, credential.(string)) {
			t.Errorf("the credential %s was printed or logged", credential)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
