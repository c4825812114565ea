package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/process"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/trust"
)

// These tests call the command in their own process. Tests that run the built program are in test/system.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") { // a command started this binary as hexrd: don't run the tests again
		// Go on macOS ignores SSL_CERT_FILE, and tests can't add their servers' CAs to the keychain.
		if runtime.GOOS == "darwin" {
			http.DefaultTransport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: trust.Shell().AddTo(nil)}
		}
		main()
	}
	// Commands such as recover restart their process once, and tests run them in this one. If that happened later, all
	// tests would begin again, and forget their failures and child processes.
	if err := process.Reexec(); err != nil {
		panic(err)
	}
	// The clone may lie in a project that the developer's own dev cluster remembers.
	state, err := os.MkdirTemp("", "hexrd-")
	if err = errors.Join(err, os.Setenv(dev.DirEnv, state)); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(state) }()
	m.Run()
}

// runInProcess runs hexrd in this process, and returns all that it prints. It ends the test unless hexrd exits with code.
func runInProcess(t *testing.T, code int, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := execute(t.Context(), args, strings.NewReader(""), &out, &out); got != code {
		t.Fatalf("%v: exit code %d, want %d: %s", args, got, code, &out)
	}
	return out.String()
}
