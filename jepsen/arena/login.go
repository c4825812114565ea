package arena

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/oidctest"
)

// LoginAgent is the agent that callers who log in are mapped to.
const LoginAgent = "/agent/acme/login/main"

// AddIssuer registers an OIDC issuer, and returns the identity of a client that logs in as LoginAgent.
func (c *Cluster) AddIssuer(ctx context.Context) (client.Config, error) {
	issuer := oidctest.New("https://issuer.invalid", "hexrd://"+TrustDomain)
	token := issuer.Token(oidctest.ServiceAccount("acme", "login"), oidctest.Claims{"exp": time.Now().Add(24 * time.Hour).Unix()})
	id := client.Config{TokenFile: filepath.Join(c.cfg.Dir, "oidc-token"), BundleFile: c.authority.bundleFile()}
	keys := filepath.Join(c.cfg.Dir, "oidc-keys")
	if err := errors.Join(os.WriteFile(keys, issuer.JWKS(), 0o600), os.WriteFile(id.TokenFile, []byte(token), 0o600)); err != nil {
		return id, err
	}
	for _, args := range [][]string{
		{"oidc", "add", "k8s", "--kind", "kubernetes", "--issuer", issuer.URL, "--jwks", keys, "--admin-socket", c.Members()[0].adminSocket()},
		{"identity", "add", "spiffe://" + TrustDomain + "/oidc/k8s/ns/{tenant}/sa/{agent}"},
	} {
		if _, err := c.run(ctx, "/hexr/operator/jepsen", args...); err != nil {
			return id, err
		}
	}
	return id, nil
}
