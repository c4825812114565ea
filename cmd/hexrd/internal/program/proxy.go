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

const gitCAEnv = "GIT_SSL_CAINFO"

// caVariables name a file with all CAs that a program trusts. Each belongs to some libraries: OpenSSL and
// Go, Python's requests, curl, git, AWS's tools, Node.
var caVariables = []string{"SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", gitCAEnv, "AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"}

// systemCAs are the places of the system's own CAs, by distribution.
var systemCAs = []string{
	"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
}

// becomeProxy sets the variables with which a program sends its HTTPS requests through the front.
func (a *Access) becomeProxy(address, key string, brokered []*hexrv1.SecretInfo, denyOthers bool) (*broker.Tunnels, error) {
	tunnels, err := newTunnels(brokered, denyOthers)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, name := range caVariables {
		if files[name], err = a.writeCAs(name, tunnels); err != nil {
			return nil, err
		}
	}
	maps.Copy(a.vars, files)
	proxy := proxyURL(address, key)
	a.vars["HTTPS_PROXY"], a.vars["https_proxy"], a.vars["NODE_USE_ENV_PROXY"] = proxy, proxy, "1"
	return tunnels, nil
}

func proxyURL(address, key string) string { return "http://hexrd:" + key + "@" + address }

// newTunnels intercepts the hosts that the keys are bound to.
func newTunnels(brokered []*hexrv1.SecretInfo, denyOthers bool) (*broker.Tunnels, error) {
	var services []string
	for _, s := range brokered {
		for _, t := range s.GetBinding().GetTargets() {
			if t.GetPlace() != hexrv1.Place_POSTGRES {
				services = append(services, hostPort(t))
			}
		}
	}
	return broker.NewTunnels(services, denyOthers)
}

func hostPort(t *hexrv1.Target) string {
	return t.GetHost() + ":" + strconv.Itoa(int(cmp.Or(t.GetPort(), 443)))
}

// writeCAs writes the file for one of caVariables, and returns its path.
func (a *Access) writeCAs(name string, tunnels *broker.Tunnels) (string, error) {
	dir, err := a.life.privateDir()
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, name+".pem")
	if err := os.WriteFile(file, slices.Concat(a.trustedBefore(name), []byte("\n"), tunnels.Certificate()), 0o600); err != nil {
		return "", fmt.Errorf("write the proxy's CA: %w", err)
	}
	return file, nil
}

// given returns the value that the program would get for a variable.
func (a *Access) given(name string) string { return cmp.Or(a.vars[name], os.Getenv(name)) }

// trustedBefore returns the CAs that the readers of a variable would trust without the proxy.
func (a *Access) trustedBefore(name string) []byte {
	for _, file := range append([]string{a.given(name), a.given("SSL_CERT_FILE")}, systemCAs...) {
		if pem, err := textfile.ReadRegular(file); err == nil {
			return pem
		}
	}
	return nil
}
