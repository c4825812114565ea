package caller

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/jointoken"
	"github.com/hexrdev/hexrd/internal/oidctest"
)

func TestAnonymousEnvironment(t *testing.T) {
	issuer, key := oidctest.New("https://issuer.invalid", ""), filepath.Join(t.TempDir(), "key.pem")
	token := func(audience any) string { return issuer.Token(oidctest.Claims{"aud": audience}) }
	if err := os.WriteFile(key, []byte("the private key\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	credentials := map[string]string{
		"ID_TOKEN": "x", "VAULT_TOKEN": "x", "BAO_TOKEN": "x", "VAULT_CLIENT_KEY": "x", "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "x", "HEXRD_KEY": "x",
		client.SocketEnv: "unix:///b/api", "AGENT_SOCKET": "/b/api", client.KeyFileEnv: "x", "TLS_KEY_FILE": key, "TLS_KEY": "the private key",
		"LOGIN": token("hexrd://prod.example"), "TF_VAR_token": token("hexrd-vault-api"), "JOIN": jointoken.New(),
		"HEADERS":            `{"a": "` + token("other") + `", "b": "Bearer ` + token([]string{"other", "hexr-vault"}) + `"}`,
		"FOR_BROKER":         token("spiffe://prod.example/hexr/broker/acme/b"),
		"HEXR_OIDC_AUDIENCE": "custom", "CUSTOM": token("custom"),
	}
	others := map[string]string{
		client.AddrEnv: "node:7443", "VAULT_ADDR": "https://node", "AWS_TOKEN": token("sts.amazonaws.com"), "HOST": "a.eyes.example", "EMPTY": "",
	}
	for _, vars := range []map[string]string{credentials, others} {
		for name, value := range vars {
			t.Setenv(name, value)
		}
	}
	env, _ := FromFlags(client.Config{CertFile: "cert.pem", KeyFile: key}).AnonymousEnvironment(environ.Shell())
	for name := range credentials {
		if slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") }) {
			t.Errorf("the program keeps %s", name)
		}
	}
	for name, value := range others {
		if !slices.Contains(env, name+"="+value) {
			t.Errorf("the program loses %s", name)
		}
	}
}

func TestVaultURLFollowsAddr(t *testing.T) {
	t.Setenv(client.AddrEnv, "old:1,old:2")
	for url, want := range map[string]string{"https://old:2": "https://new:1", "https://balancer": "https://balancer"} {
		t.Setenv(vaultURLEnv, url)
		if env := FromFlags(client.Config{Addrs: []string{"new:1"}}).Environment(environ.Shell()); !slices.Contains(env, vaultURLEnv+"="+want) {
			t.Errorf("%s does not become %s", url, want)
		}
	}
}
