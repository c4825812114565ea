package program

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

// TestProxyKeepsItsCA: what a program starts after weeks reads the file anew. Nothing in /tmp may be left by then.
func TestProxyKeepsItsCA(t *testing.T) {
	a := newTestFront(t, map[string]string{}, io.Discard)
	defer a.Close()
	if err := a.becomeProxy(); err != nil {
		t.Fatal(err)
	}
	file := a.Vars["SSL_CERT_FILE"]
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat("/dev/shm"); err == nil && strings.HasPrefix(file, os.TempDir()) {
		t.Errorf("it is %s", file)
	}
}

func newTestFront(t *testing.T, stored map[string]string, log io.Writer) *front {
	env := Env{environ.Shell().Without("GROQ_BASE_URL"), stored}
	a := &Access{Log: &notice.Log{Writer: log}, Agent: &caller.Shared{}, plain: env, life: newLifetime(t.Context()), filesLife: newLifetime(t.Context())}
	return &front{Access: a, Env: env, address: "FRONT", bases: baseURLs{}}
}
