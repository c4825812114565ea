package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestOIDCCommands(t *testing.T) {
	t.Parallel()
	c, jwks := testcluster.Start(t, 1), filepath.Join(t.TempDir(), "jwks")
	if err := os.WriteFile(jwks, oidctest.New("", "").JWKS(), 0o600); err != nil {
		t.Fatal(err)
	}
	onNode := []string{"--data-dir", c.Config("n1").DataDir, "--admin-socket", c.Config("n1").AdminSocket}
	withKeys := append([]string{"--jwks", jwks}, onNode...)
	operator := []string{"--addr", c.Addr(), "--socket", c.Socket("/hexr/operator/ann", time.Hour)}
	for _, step := range []struct {
		command string
		flags   []string
		code    int
		want    string
	}{
		{"add gh --kind github", onNode, 1, "--owner-id"},
		{"add gh --kind github --owner-id 123", onNode, 0, "hexrd oidc sync"},
		{"add gh --kind github --owner-id 124", onNode, 1, "--replace"},
		{"add gh --kind github --owner-id 124 --replace", onNode, 0, "added"},
		{"list", operator, 0, "gh github https://token.actions.githubusercontent.com hexrd://hexr.cloud 124 0 -"},
		{"add k8s --kind kubernetes --issuer old --jwks -", onNode, 1, "empty"},
		{"add k8s --kind kubernetes --issuer old --issuer new --audience a", withKeys, 0, "added"},
		{"add k8s --kind kubernetes --issuer old --issuer new --audience a", withKeys, 0, "added"},
		{"add two --kind kubernetes --issuer new --audience a", withKeys, 1, "--audience"},
		{"list", operator, 0, "k8s kubernetes old a - 1 static k8s kubernetes new a - 1 static"},
		{"list -o json", operator, 0, `"static_keys":true`},
		{"remove k8s", operator, 0, ""},
		{"remove k8s", operator, 3, "no such OIDC issuer"},
	} {
		got := runInProcess(t, step.code, append(strings.Fields("oidc "+step.command), step.flags...)...)
		if !strings.Contains(strings.Join(strings.Fields(got), " "), step.want) {
			t.Errorf("%s: %s", step.command, got)
		}
	}
}
