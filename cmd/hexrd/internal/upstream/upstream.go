// Package upstream reads how a broker reaches services, from its flags or from the shell that starts a dev cluster.
package upstream

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/spf13/pflag"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/textfile"
	"github.com/hexrdev/hexrd/internal/trust"
)

// The range of --max-spares.
const fewestSpares, mostSpares = 3, 64

// AddFlags adds the flags that FromFlags reads.
func AddFlags(f *pflag.FlagSet) {
	f.StringSlice("connect-to", nil, "HOST:PORT=ADDRESS:PORT: connect to a service at another address; its certificate must still match HOST")
	f.String("upstream-ca", "", "PEM file with additional CAs to trust for services")
	f.StringSlice("private", nil, "non-public address range (CIDR) in which services may be reached")
	f.String("upstream-proxy", "", "http, https or socks5 URL of a proxy for HTTPS services; if it has a password, set "+egress.URLEnv+" instead")
	f.String("upstream-no-proxy", "", "hosts, domains and CIDRs to reach without that proxy, as in NO_PROXY")
	f.Bool("upstream-proxy-dns", false, "let that proxy resolve host names; only it can then refuse those with private addresses")
	f.Int("max-spares", fewestSpares, "most connections to open in advance to each HTTP/1.1 service, up to 64; they can count against its limits")
	f.Bool("laptop", false, "set by the dev cluster: allow for VPN clients, and proxies that accept only names")
	f.String("laptop-cas", "", "set by the dev cluster: the CAs of the run's shell")
	f.Lookup("laptop").Hidden, f.Lookup("laptop-cas").Hidden = true, true
}

// FromShell returns the route of a dev cluster that this shell starts. Its broker reads its flags from HEXRD_* variables.
func FromShell() (outbound.Upstream, error) {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	AddFlags(f)
	for flag, name := range map[string]string{"connect-to": "HEXRD_CONNECT_TO", "private": "HEXRD_PRIVATE", "upstream-ca": "HEXRD_UPSTREAM_CA"} {
		value, err := environ.ExpandHome(os.Getenv(name))
		if err := cmp.Or(err, f.Set(flag, value)); err != nil {
			return outbound.Upstream{}, fmt.Errorf("environment variable %s: %w", name, err)
		}
	}
	u, err := FromFlags(f)
	u.Dev, u.CAs = true, trust.Shell().AddTo(u.CAs)
	u.Proxy, _ = egress.ReadShell().Proxy() // the front warns of an unusable one
	return u, err
}

// FromFlags returns the route of `hexrd broker`.
func FromFlags(f *pflag.FlagSet) (outbound.Upstream, error) {
	u := outbound.Upstream{ConnectTo: map[string]string{}}
	pairs, _ := f.GetStringSlice("connect-to")
	for _, pair := range pairs {
		service, address, ok := strings.Cut(pair, "=")
		_, _, err := net.SplitHostPort(service)
		_, _, err2 := net.SplitHostPort(address)
		if !ok || err != nil || err2 != nil {
			return u, fmt.Errorf("--connect-to %q: use HOST:PORT=ADDRESS:PORT", pair)
		}
		u.ConnectTo[service] = address
	}
	blocks, _ := f.GetStringSlice("private")
	for _, block := range blocks {
		prefix, err := netip.ParsePrefix(block)
		if err != nil {
			return u, fmt.Errorf("--private %q: use CIDR notation, such as 10.0.0.0/8", block)
		}
		u.Private = append(u.Private, prefix)
	}
	u.Proxy.URL, u.Proxy.NoProxy = f.Lookup("upstream-proxy").Value.String(), f.Lookup("upstream-no-proxy").Value.String()
	u.Proxy.DNS, _ = f.GetBool("upstream-proxy-dns")
	err := u.Proxy.Validate()
	if err != nil {
		return u, fmt.Errorf("--upstream-proxy: %w", err)
	}
	if u.MaxSpares, _ = f.GetInt("max-spares"); u.MaxSpares < fewestSpares || u.MaxSpares > mostSpares {
		return u, fmt.Errorf("--max-spares %d: use a number from %d to %d", u.MaxSpares, fewestSpares, mostSpares)
	}
	u.Dev, _ = f.GetBool("laptop")
	u.CAs, err = ExtraCAs(f, "upstream-ca")
	u.CAs = trust.Paths(f.Lookup("laptop-cas").Value.String()).AddTo(u.CAs)
	return u, err
}

// ExtraCAs returns the system's CAs plus those in the file that a flag names, or nil if the flag is not set.
func ExtraCAs(f *pflag.FlagSet, flag string) (*x509.CertPool, error) {
	file := f.Lookup(flag).Value.String()
	if file == "" {
		return nil, nil
	}
	data, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("--%s %s contains no PEM certificate", flag, file)
	}
	return pool, nil
}

// TryLogin logs in to a database as `hexrd broker` would if it were started here, with this process's HEXRD_ variables.
func TryLogin(ctx context.Context, t *hexrv1.Target, value client.Value) error {
	u, err := FromShell()
	if err != nil {
		return err
	}
	_ = os.Unsetenv("PGSERVICE") // pgx would insist on finding that service in a file
	return u.TryLogin(ctx, t, value)
}
