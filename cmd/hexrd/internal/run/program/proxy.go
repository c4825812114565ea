package program

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	brokerfront "github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/upstream"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/trust"
)

// becomeProxy sets the variables with which a program sends its HTTPS requests through the front.
func (f *front) becomeProxy() (err error) {
	if err := f.openTunnels(); err != nil {
		return err
	}
	f.Tunnels.Keyless = keylessServices(append(environ.List{}.With(f.Vars), f.Shell...))
	files, before := map[string]string{}, newRoots(f.caFile)
	f.keepKeychain(before)
	if err := f.persist(before); err != nil {
		return err
	}
	for name := range caVariables {
		if name == gitCAEnv && !f.gitNeedsCAs() {
			continue
		}
		if files[name], err = f.writeCAs(before, name); err != nil {
			return err
		}
	}
	maps.Copy(f.Vars, files)
	f.configureHooks()
	f.Vars["HTTPS_PROXY"], f.Vars["https_proxy"], f.Vars["NODE_USE_ENV_PROXY"] = f.proxyURL(), f.proxyURL(), "1"
	return nil
}

func (f *front) proxyURL() string { return "http://hexrd:" + f.Key + "@" + f.address }

// openTunnels intercepts the hosts that the keys are bound to.
func (f *front) openTunnels() (err error) {
	if f.Tunnels, err = f.newTunnels(f.intercepted()); err != nil {
		return err
	}
	f.Tunnels.ServicesOf = f.roles.servicesByPath()
	f.Tunnels.SameUser, f.Tunnels.Reaches = f.opts.Proxy.Proxies(), f.opts.Reaches
	f.Tunnels.CAs = func() *x509.CertPool {
		route, err := upstream.FromShell()
		if err != nil {
			f.Say("%v", err)
		}
		return route.CAs
	}
	return nil
}

func (f *front) newTunnels(bound []string) (*brokerfront.Tunnels, error) {
	c := brokerfront.TunnelsConfig{
		Services: bound, Sandbox: f.opts.Confined, Refused: f.opts.Refused, Observer: f.opts.Observer, DenyOthers: f.opts.DenyOthers,
	}
	checksAddresses := c.Sandbox || c.Observer != nil
	if checksAddresses || f.upstreamProxy.URL != "" {
		route, err := upstream.FromShell()
		if err != nil {
			return nil, exit.WrongUsage(err)
		}
		if !checksAddresses {
			route = outbound.Upstream{CAs: route.CAs}
		}
		route.Proxy = f.upstreamProxy
		c.Upstream = route
	}
	return brokerfront.NewTunnels(c)
}

func boundServices(brokered []*hexrv1.SecretInfo) (services []string) {
	for _, s := range brokered {
		for _, t := range s.GetBinding().GetTargets() {
			if t.GetPlace() != hexrv1.Place_POSTGRES {
				services = append(services, hostPort(t))
			}
		}
	}
	slices.Sort(services)
	return slices.Compact(services) // each of a program's roles has the shared keys
}

func (rs roles) servicesByPath() map[string][]string {
	services := map[string][]string{}
	for _, r := range rs {
		for _, key := range r.secrets.brokered {
			services[key.GetPath()] = append(services[key.GetPath()], boundServices([]*hexrv1.SecretInfo{key})...)
		}
	}
	return services
}

func hostPort(t *hexrv1.Target) string {
	return t.GetHost() + ":" + strconv.Itoa(int(cmp.Or(t.GetPort(), 443)))
}

// writeCAs writes the file for one of caVariables, and returns its path.
func (f *front) writeCAs(r *roots, name string) (string, error) {
	before, chosen := r.of(name)
	if chosen && before == nil {
		f.Say("the file in %s has no PEM certificates, so hexrd copies nothing from it", name)
	}
	suffix := defaultsSuffix
	if chosen {
		suffix = ".pem"
	}
	return f.writeCertificates(name+suffix, slices.Concat(before, f.Tunnels.Certificate()))
}

// writeCertificates writes a variable's file, with the database port's certificate if there is one, and returns its path.
func (f *front) writeCertificates(name string, certificates []byte) (string, error) {
	dir, err := f.certificateDir()
	if err != nil {
		return "", err
	}
	file, text := filepath.Join(dir, trust.RunPrefix+name), slices.Concat(certificates, f.databaseCert)
	if before, err := bounded.ReadFile(file, bounded.StateFile); err == nil && bytes.Equal(before, text) { // a lasting front's programs may be reading it
		return file, nil
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return "", fmt.Errorf("write the run's CA file: %w", err)
	}
	return file, nil
}

// caFile returns the value of a variable that locates CAs. A confined program must not choose a file outside by storing that variable.
func (f *front) caFile(name string) string {
	if f.opts.Confined {
		return f.Shell.Get(name)
	}
	return f.given(name)
}

// certificateDir returns a directory for CA files that the program can read.
func (f *front) certificateDir() (string, error) {
	if dir := f.opts.Lasting.Dir; dir != "" {
		return dir, nil
	}
	if f.opts.Confined {
		return f.life.privateDir()
	}
	return f.life.certificateDir()
}

// keylessServices returns the servers of the program's DSNs, which are URLs of the form https://KEY@HOST. Sentry's Python SDK uses
// HTTPS_PROXY without its password, and silently drops the events that the proxy refuses.
func keylessServices(env environ.List) (services []string) {
	for _, variable := range env {
		_, value, _ := strings.Cut(variable, "=")
		if u, err := url.Parse(value); err == nil && u.Scheme == "https" && u.User != nil && !strings.Contains(u.User.String(), ":") {
			services = append(services, net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), "443")))
		}
	}
	return services
}
