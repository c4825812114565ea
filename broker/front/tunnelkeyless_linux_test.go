package front

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestSocketBelongsToOneUser(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, fromUser(r, os.Geteuid()), fromUser(r, os.Geteuid()+1))
	}))
	defer server.Close()
	resp, err := server.Client().Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if got, _ := io.ReadAll(resp.Body); string(got) != "true false" {
		t.Errorf("this user and another: %s", got)
	}
	table := filepath.Join(t.TempDir(), "tcp")
	if err := os.WriteFile(table, []byte("0: FRONT PEER 01 0:0 0:0 0 0\n1: PEER FRONT 05 0:0 0:0 0 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if ownsSocket(table, 0, "PEER", "FRONT") {
		t.Error("a closed socket counts as root's")
	}
}
