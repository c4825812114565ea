// Package keysync copies the signing keys of OIDC issuers into a cluster, whose nodes never talk to the internet.
package keysync

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	fetchTimeout = 10 * time.Second
	maxDocument  = 256 << 10
	maxRedirects = 3
)

// Config says how to reach the issuers. The zero value suits public ones.
type Config struct {
	CAs *x509.CertPool // nil: the system's
	// TokenFiles maps an issuer's URL to a file with a bearer token, as Kubernetes API servers require. The token goes to
	// the issuer, and to the jwks_uri that the issuer names.
	TokenFiles map[string]string
}

// Sync fetches the keys of every issuer URL and sends them to the cluster. It returns how many key sets are now current.
// An issuer that fails keeps its old keys, and doesn't delay the others.
func (cfg Config) Sync(ctx context.Context, c *client.Client, log *slog.Logger) (int, error) {
	issuers, err := c.OIDCIssuers(ctx)
	if err != nil {
		return 0, err
	}
	started, results := 0, make(chan error)
	for _, issuer := range issuers {
		if issuer.GetStaticKeys() {
			continue
		}
		for _, set := range issuer.GetKeySets() {
			started++
			go func() { results <- cfg.syncOne(ctx, c, log, issuer.GetName(), set.GetUrl()) }()
		}
	}
	var failed []error
	for range started {
		if err := <-results; err != nil {
			failed = append(failed, err)
		}
	}
	return started - len(failed), errors.Join(failed...)
}

func (cfg Config) syncOne(ctx context.Context, c *client.Client, log *slog.Logger, name, url string) error {
	jwks, err := cfg.fetchKeys(ctx, url)
	if err != nil {
		return fmt.Errorf("fetch the keys of %s: %w", name, err)
	}
	changed, err := c.SetOIDCKeys(ctx, name, url, jwks)
	if err != nil {
		return fmt.Errorf("store the keys of %s: %w", name, err)
	}
	if changed {
		log.Info("issuer keys changed", "issuer", name, "url", url)
	}
	return nil
}

// fetchKeys follows the discovery document. It never guesses a path: EKS signs with other keys than its API server shows.
func (cfg Config) fetchKeys(ctx context.Context, issuer string) ([]byte, error) {
	body, err := cfg.get(ctx, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration", cfg.TokenFiles[issuer])
	if err != nil {
		return nil, err
	}
	var discovery struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	if json.Unmarshal(body, &discovery) != nil || discovery.Keys == "" {
		return nil, fmt.Errorf("%s has no OIDC discovery document with a jwks_uri", issuer)
	}
	if discovery.Issuer != issuer {
		return nil, fmt.Errorf("the discovery document of %s is for the issuer %.256q: register exactly that URL with `hexrd oidc add`", issuer, discovery.Issuer)
	}
	return cfg.get(ctx, discovery.Keys, cfg.TokenFiles[issuer])
}

func (cfg Config) get(ctx context.Context, url, tokenFile string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil || req.URL.Scheme != "https" {
		return nil, fmt.Errorf("%.256q is not an https URL", url)
	}
	if tokenFile != "" {
		token, err := textfile.ReadRegular(tokenFile)
		if err != nil { // without the path, in case the flag holds the token itself
			return nil, fmt.Errorf("read the file of --issuer-token: %w", errors.Unwrap(err))
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	web := http.Client{Timeout: fetchTimeout, CheckRedirect: checkRedirect, Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: cfg.CAs}, DisableKeepAlives: true,
	}}
	resp, err := web.Do(req)
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return nil, fmt.Errorf("%w: pass the issuer's CA with --issuer-ca", err)
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("%.256q responded with status %d: a Kubernetes API server needs --issuer-token with a token that has not expired, "+
			"such as one from `kubectl create token default --duration 87600h`", url, resp.StatusCode)
	default:
		return nil, fmt.Errorf("%.256q responded with status %d", url, resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxDocument+1))
	if len(body) > maxDocument {
		return nil, fmt.Errorf("%.256q is larger than %d KiB", url, maxDocument>>10)
	}
	return body, err
}

func checkRedirect(req *http.Request, via []*http.Request) error {
	if req.URL.Scheme != "https" || len(via) > maxRedirects {
		return errors.New("redirected too often, or not to an https URL")
	}
	return nil
}
