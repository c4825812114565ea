package program

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// caVariables name a file with all CAs that a program trusts. Each belongs to some libraries: OpenSSL and
// Go, Python's requests, curl, git, AWS's tools, Node.
var caVariables = []string{"SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "GIT_SSL_CAINFO", "AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"}

// systemCAs are the places of the system's own CAs, by distribution.
var systemCAs = []string{
	"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
}

// becomeProxy sets the variables with which a program sends its HTTPS requests through the front.
func (a *Access) becomeProxy(address, key string, brokered []*hexrv1.SecretInfo, denyOthers bool) (*broker.Tunnels, error) {
	var services []string
	for _, s := range brokered {
		for _, t := range s.GetBinding().GetTargets() {
			port := 443
			if t.GetPort() != 0 {
				port = int(t.GetPort())
			}
			services = append(services, t.GetHost()+":"+strconv.Itoa(port))
		}
	}
	tunnels, err := broker.NewTunnels(services, denyOthers)
	if err != nil {
		return nil, err
	}
	dir, err := a.life.privateDir()
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, name := range caVariables {
		files[name] = filepath.Join(dir, name+".pem")
		if err := os.WriteFile(files[name], slices.Concat(a.trustedBefore(name), []byte("\n"), tunnels.Certificate()), 0o600); err != nil {
			return nil, fmt.Errorf("write the proxy's CA: %w", err)
		}
	}
	maps.Copy(a.vars, files)
	proxy := "http://hexrd:" + key + "@" + address
	a.vars["HTTPS_PROXY"], a.vars["https_proxy"], a.vars["NODE_USE_ENV_PROXY"] = proxy, proxy, "1"
	return tunnels, nil
}

// trustedBefore returns the CAs that the readers of a variable would trust without the proxy.
func (a *Access) trustedBefore(name string) []byte {
	given := func(name string) string { return cmp.Or(a.vars[name], os.Getenv(name)) }
	for _, file := range append([]string{given(name), given("SSL_CERT_FILE")}, systemCAs...) {
		if pem, err := textfile.ReadRegular(file); err == nil {
			return pem
		}
	}
	return nil
}
