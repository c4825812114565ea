package program

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
)

// caVariables name a file with all CAs that a program trusts. Each belongs to some libraries: OpenSSL and
// Go, Python's requests, curl, git, AWS's tools.
var caVariables = []string{"SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "GIT_SSL_CAINFO", "AWS_CA_BUNDLE"}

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
	var system []byte
	for _, file := range append([]string{os.Getenv("SSL_CERT_FILE")}, systemCAs...) {
		if system, err = os.ReadFile(file); err == nil {
			break
		}
	}
	own, all := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "all.pem")
	err = errors.Join(os.WriteFile(own, tunnels.Certificate(), 0o600), os.WriteFile(all, append(system, tunnels.Certificate()...), 0o600))
	if err != nil {
		return nil, fmt.Errorf("write the proxy's CA: %w", err)
	}
	for _, name := range caVariables {
		a.vars[name] = all
	}
	proxy := "http://hexrd:" + key + "@" + address
	a.vars["HTTPS_PROXY"], a.vars["https_proxy"] = proxy, proxy
	a.vars["NODE_EXTRA_CA_CERTS"], a.vars["NODE_USE_ENV_PROXY"] = own, "1"
	return tunnels, nil
}
