//go:build clients && linux

package hide

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/net/websocket"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

const discordGateway = "gateway.discord.gg"

// services stand in for all libraries' hosts, and accept only the real keys.
type services struct {
	caFile string
	mu     sync.Mutex
	seen   map[string]map[string]bool // the parts of requests that held the key, by library
}

// startServices makes them the internet of this namespace: /etc/hosts leads there, and the files in bundles trust them.
func startServices(t *testing.T, bundles []string) *services {
	if interfaces, err := net.Interfaces(); err != nil || slices.ContainsFunc(interfaces, func(i net.Interface) bool { return i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp }) {
		t.Fatal("use `make test-hide`, whose namespace has only loopback")
	}
	hosts := []string{discordGateway}
	for _, l := range libraries {
		hosts = append(hosts, l.host)
	}
	ca := testcluster.NewAuthority(t)
	s := &services{caFile: temporaryFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Root().Certificate[0]})))}
	s.take()
	mounts := map[string]string{"/etc/hosts": temporaryFile(t, "127.0.0.1 localhost "+strings.Join(hosts, " ")+"\n")}
	for _, bundle := range bundles {
		mounts[bundle] = s.caFile
	}
	for target, file := range mounts {
		if err := syscall.Mount(file, target, "", syscall.MS_BIND, ""); err != nil {
			t.Fatalf("%s: %v", target, err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(target, syscall.MNT_DETACH) })
	}
	l, err := net.Listen("tcp", "127.0.0.1:443")
	if err != nil {
		t.Fatal(err)
	}
	leaf := ca.Sign(func(c *x509.Certificate) { c.Subject.CommonName, c.DNSNames = "services", hosts })
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: s}, TLS: &tls.Config{Certificates: []tls.Certificate{leaf}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return s
}

func (s *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.Host == discordGateway {
		websocket.Server{Handler: identifyBot}.ServeHTTP(w, r)
		return
	}
	user, password, _ := r.BasicAuth()
	parts := []string{r.URL.Path, user + ":" + password}
	for _, fields := range []map[string][]string{r.Header, r.URL.Query()} {
		for name, values := range fields {
			parts = append(parts, name+"="+strings.Join(values, ","))
		}
	}
	i := slices.IndexFunc(libraries, func(l library) bool {
		return l.host == strings.TrimSuffix(r.Host, ":443") && strings.Contains(strings.Join(parts, " "), l.secret())
	})
	if i < 0 {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	l := libraries[i]
	parts = slices.DeleteFunc(parts, func(part string) bool { return !strings.Contains(part, l.secret()) })
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, part := range parts {
		s.seen[l.name][part] = true
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, cmp.Or(l.answer, "{}"))
}

// identifyBot greets as Discord's gateway does. It acknowledges the bot's heartbeat only after the real token.
func identifyBot(c *websocket.Conn) {
	_ = websocket.Message.Send(c, `{"op": 10, "d": {"heartbeat_interval": 600000}}`)
	for message := ""; websocket.Message.Receive(c, &message) == nil; {
		if strings.Contains(message, library{name: "gateway"}.secret()) {
			_ = websocket.Message.Send(c, `{"op": 11}`)
		} else if strings.Contains(message, `"token"`) {
			return
		}
	}
}

// take returns what each library has sent since the last call.
func (s *services) take() map[string][]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken, empty := map[string][]string{}, map[string]map[string]bool{}
	for _, l := range libraries {
		taken[l.name], empty[l.name] = slices.Sorted(maps.Keys(s.seen[l.name])), map[string]bool{}
	}
	s.seen = empty
	return taken
}

func temporaryFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
