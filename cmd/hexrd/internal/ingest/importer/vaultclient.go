package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	vaultReaders = 32
	vaultAnswer  = 32 << 20 // Vault's default max_request_size
	vaultTimeout = 30 * time.Second
	vaultBudget  = 90 * time.Second // for retries; longer than the usual interval of a rate limit quota
)

var errVaultAnswer = errors.New("the answer from Vault is larger than 32 MiB")

// vaultStatus is an HTTP status other than 200.
type vaultStatus int

const (
	errForbidden = vaultStatus(http.StatusForbidden)
	errMissing   = vaultStatus(http.StatusNotFound)
)

func (s vaultStatus) Error() string {
	hints := map[vaultStatus]string{errForbidden: ": check the token and its policy", http.StatusServiceUnavailable: ": it may be sealed"}
	return fmt.Sprintf("Vault answered %d %s%s", int(s), http.StatusText(int(s)), hints[s])
}

// vaultClient calls the HTTP API of Vault or OpenBao.
type vaultClient struct {
	http   *http.Client
	addr   *url.URL
	header http.Header
}

// openVault reads the variables of the vault command, or of bao if only BAO_ADDR is set.
func openVault() (*vaultClient, error) {
	env := func(name string) string { return os.Getenv("VAULT_" + name) }
	if env("ADDR") == "" {
		env = func(name string) string { return cmp.Or(os.Getenv("BAO_"+name), os.Getenv("VAULT_"+name)) }
	}
	addr, err := url.Parse(env("ADDR"))
	if err != nil || addr.Host == "" {
		return nil, errors.New("set VAULT_ADDR to a URL, such as https://vault.example.com:8200")
	}
	token := env("TOKEN")
	if home, err := os.UserHomeDir(); err == nil && token == "" {
		saved, _ := textfile.ReadRegular(filepath.Join(home, ".vault-token"))
		token = string(saved)
	}
	if token = strings.TrimSpace(token); token == "" {
		return nil, errors.New("set VAULT_TOKEN, or run `vault login`")
	}
	header := http.Header{"X-Vault-Token": {token}, "X-Vault-Request": {"true"}}
	if namespace := env("NAMESPACE"); namespace != "" {
		header.Set("X-Vault-Namespace", namespace)
	}
	config, err := vaultTLS(env)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, MaxIdleConnsPerHost: vaultReaders}
	return &vaultClient{&http.Client{Transport: transport, Timeout: vaultTimeout, CheckRedirect: toActiveNode}, addr, header}, nil
}

// toActiveNode follows only the redirect that a standby sends, since the token goes along.
func toActiveNode(to *http.Request, via []*http.Request) error {
	if len(via) > 1 || to.URL.Path != via[0].URL.Path || to.URL.Scheme != "https" && via[0].URL.Scheme == "https" {
		return http.ErrUseLastResponse
	}
	return nil
}

// get decodes the data of an answer. It waits out rate limits, and retries a server's failure or a dropped connection three times.
func (v *vaultClient) get(ctx context.Context, path, query string, data any) error {
	u := *v.addr
	u.Path, u.RawQuery = strings.TrimSuffix(u.Path, "/")+"/v1/"+path, query
	end := time.Now().Add(vaultBudget)
	for try := 0; ; try++ {
		err := v.getOnce(ctx, u.String(), data)
		status, _ := errors.AsType[vaultStatus](err)
		retry := status == http.StatusTooManyRequests || try < 3 && (status >= 500 || status == http.StatusPreconditionFailed || isDropped(err))
		if !retry || time.Now().After(end) || !sleep.For(ctx, 250*time.Millisecond<<min(try, 3)) {
			return err
		}
	}
}

// isDropped reports whether a connection broke, or was refused as during a restart.
func isDropped(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(syscall.Errno))
}

func (v *vaultClient) getOnce(ctx context.Context, url string, data any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Header = v.header
	resp, err := v.http.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, vaultAnswer+1))
	switch {
	case err != nil:
		return err
	case resp.StatusCode != http.StatusOK:
		return vaultStatus(resp.StatusCode)
	case len(body) > vaultAnswer:
		return errVaultAnswer
	case json.Unmarshal(body, &struct{ Data any }{data}) != nil:
		return errors.New("the answer is not Vault's JSON: check VAULT_ADDR")
	}
	return nil
}
