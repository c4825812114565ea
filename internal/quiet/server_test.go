package quiet

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestServerPanic runs itself in a second process, which the panic must fail.
func TestServerPanic(t *testing.T) {
	const variable = "HEXRD_TEST_PANIC_OVER"
	if protocol := os.Getenv(variable); protocol != "" {
		server := httptest.NewUnstartedServer(http.HandlerFunc(buggyHandler))
		server.EnableHTTP2, server.Config.ErrorLog = protocol == "h2", HTTPServer(nil)
		server.StartTLS()
		if resp, err := server.Client().Get(server.URL + "/" + canary); err == nil {
			_ = resp.Body.Close()
		}
		select {} // over HTTP/2, the client gets its error before the server logs
	}
	for _, protocol := range []string{"http/1.1", "h2"} {
		child := exec.Command(os.Args[0], "-test.run=^TestServerPanic$", "-test.timeout=5m")
		child.Env = append(os.Environ(), variable+"="+protocol)
		out, err := child.CombinedOutput()
		line, _, _ := strings.Cut(string(out), "\n")
		if !strings.Contains(line, "an http server of hexrd panicked") || !strings.Contains(line, "quiet.buggyHandler:") {
			t.Errorf("%s: the panic and its place are not logged: %s", protocol, out)
		}
		if err == nil || !strings.Contains(string(out), "fault.FailTests") || strings.Contains(string(out), canary) {
			t.Errorf("%s: the panic must fail the test without showing its value: %v: %s", protocol, err, out)
		}
	}
}

func buggyHandler(http.ResponseWriter, *http.Request) { panic(canary) }
