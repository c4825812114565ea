package system

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestBrokerInAPod checks that a broker with its own and an agent's identity serves a program that has none. When the
// leader dies, a request is slow but succeeds.
func TestBrokerInAPod(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const agent = "acme/my-agent"
	c := startCluster(t)
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer sk-real-1234567890" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}), "api.openai.com")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = service.Close() }()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, service.Certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	newScript(t, c.Dir).input("sk-real-1234567890").run("/hexr/provisioner/acme/ann", 0, "put", "api-keys/openai", "--broker", "openai", "--agent", agent)

	identities, err := c.Serve(t.Context(), agent, "/hexr/broker/acme/b1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = identities.Close() }()
	address := testcluster.FreeAddress(t)
	cmd, _ := withSocket(t, context.WithoutCancel(t.Context()), identities, "broker", "--agent", agent+"/main", "--listen", address)
	cmd.Env = append(cmd.Env, "HEXR_ADDR="+strings.Join(c.Addresses(), ","),
		"HEXRD_CONNECT_TO=api.openai.com:443="+service.Address, "HEXRD_UPSTREAM_CA="+ca, "HEXRD_PRIVATE=127.0.0.0/8")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	}()
	ask := func() (int, string) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/api.openai.com/v1/models", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer hexr~api-keys~openai")
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			return 0, err.Error()
		}
		defer func() { _ = resp.Body.Close() }()
		text, _ := io.ReadAll(resp.Body)
		return resp.StatusCode, string(text)
	}
	testcluster.Until(t, "the broker to listen", func() bool {
		status, _ := ask()
		return status != 0
	})
	if status, text := ask(); status != http.StatusOK {
		t.Errorf("%d %s", status, text)
	}
	signalNodes(t, c, "KILL", "leader")
	if status, text := ask(); status != http.StatusOK {
		t.Errorf("after the leader's death: %d %s", status, text)
	}
}
