package system

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// startProgramWithKeys stores a brokered key for acme/bot, and starts `hexrd broker` and a program under `hexrd run`. Each call of
// the result gets the plain key api-key in that program, and sends a request through its front. It repeats neither.
func startProgramWithKeys(t *testing.T, ca *testcluster.Authority, agent []string, nodes ...*machine) func() {
	const key = "sk-real-1234567890"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+key {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}), "api.openai.com")
	must(err)
	t.Cleanup(func() { _ = service.Close() })
	nodes[0].call(identityFlags(ca, t.TempDir(), "/hexr/provisioner/acme/ann"), key, "put", "OPENAI_API_KEY", "--broker", "openai", "--agent", "acme/bot")

	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.addr)
	}
	dir, cluster := t.TempDir(), []string{"--addr", strings.Join(addrs, ","), "--timeout", "1m"}
	socket, serviceCA := filepath.Join(dir, "s"), filepath.Join(dir, "service.pem")
	must(os.WriteFile(serviceCA, service.Certificate, 0o600))
	broker := &machine{t: t, dir: dir, flags: append(identityFlags(ca, dir, "/hexr/broker/acme/b1"), cluster...)}
	broker.launch(nil, "broker", "--listen", socket, "--connect-to", "api.openai.com:443="+service.Address, "--upstream-ca", serviceCA, "--private", "127.0.0.0/8")
	testcluster.Until(t, "the broker to listen", func() bool {
		_, err := os.Stat(socket)
		return err == nil
	})

	const script = `while read _; do echo "$OPENAI_BASE_URL $OPENAI_API_KEY"; echo "$("$0" get api-key --timeout 1m)"; done`
	program := exec.CommandContext(t.Context(), binary(t), slices.Concat([]string{"run", "--broker", socket}, agent, cluster, []string{"--", "sh", "-c", script, binary(t)})...)
	program.Stderr = t.Output()
	in, err := program.StdinPipe()
	must(err)
	out, err := program.StdoutPipe()
	must(err)
	must(program.Start())
	t.Cleanup(func() { _ = program.Wait() })
	lines := bufio.NewScanner(out)

	return func() {
		t.Helper()
		_, err := io.WriteString(in, "\n")
		must(err)
		lines.Scan()
		base, placeholder, _ := strings.Cut(lines.Text(), " ")
		if !strings.HasPrefix(placeholder, "hexr~") {
			t.Fatalf("the program has %q instead of a placeholder", placeholder)
		}
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/models", nil)
		must(err)
		req.Header.Set("Authorization", "Bearer "+placeholder)
		resp, err := http.DefaultClient.Do(req)
		must(err)
		defer func() { _ = resp.Body.Close() }()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
			t.Errorf("the brokered request: %s: %s", resp.Status, body)
		}
		if lines.Scan(); lines.Text() != "sk-1234" {
			t.Errorf("the program gets %q for the plain key", lines.Text())
		}
	}
}
