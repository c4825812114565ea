package outbound

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/internal/egress"
)

// Proxy is a company's proxy: a URL as in HTTPS_PROXY, NoProxy as in NO_PROXY, and DNS to let it resolve names.
type Proxy = egress.Proxy

const (
	// maxAddresses is how many of a service's addresses one dial asks the proxy for.
	maxAddresses = 3
	// briefLookup bounds a lookup that the proxy can do instead. Some networks drop queries for outside names.
	briefLookup = 2 * time.Second

	letProxyResolve = "start the broker with --upstream-proxy-dns, or export " + egress.DNSEnv + "=true before `hexrd run`"

	errNoDNS egress.Error = "the service's host name does not resolve here. To let the upstream proxy resolve names, " + letProxyResolve
)

// dialProxied opens a tunnel to an address that it has checked, unless the proxy may resolve the name. The proxy's own address
// may be private.
func (u Upstream) dialProxied(ctx context.Context, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if u.NoLoopback && mayNameThisHost(host) { // where the proxy may run too
		return nil, ErrHostLoopback
	}
	if u.unchecked || u.Proxy.DNS && isRemoteName(host) {
		return u.tunnelByName(ctx, addr)
	}
	fallback, patience := u.fallsBackToName(addr), DialTimeout
	if fallback {
		patience = briefLookup
	}
	lookup, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(lookup, "ip", host)
	switch {
	case err != nil && fallback:
		return u.tunnelByName(ctx, addr)
	case err != nil && u.Proxy.DNS:
		return nil, err
	case err != nil:
		return nil, errNoDNS
	}
	conn, err := u.resolving(addr).dialFirst(ctx, ips, port)
	if fallback && errors.Is(err, egress.ErrNoTunnel) {
		return u.tunnelByName(ctx, addr)
	}
	return conn, advise(err, "if it allows only host names, "+letProxyResolve)
}

func (u Upstream) tunnelByName(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := u.tunnelTo(ctx, addr)
	return conn, advise(err, egress.RefusedAdvice)
}

// dialFirst connects to the first allowed address that works. IPv4 comes first, since nothing tells whether the proxy has IPv6.
func (u Upstream) dialFirst(ctx context.Context, ips []netip.Addr, port string) (net.Conn, error) {
	slices.SortStableFunc(ips, func(a, b netip.Addr) int { return a.Unmap().BitLen() - b.Unmap().BitLen() })
	var allowed []string
	for _, ip := range ips {
		if addr := net.JoinHostPort(ip.Unmap().String(), port); u.check("", addr, nil) == nil && len(allowed) < maxAddresses {
			allowed = append(allowed, addr)
		}
	}
	var first error
	for _, addr := range allowed {
		dial := u.tunnelTo
		if !u.Proxy.Covers(addr) {
			dial = func(ctx context.Context, addr string) (net.Conn, error) { return u.dialDirect(ctx, "tcp", addr) }
		}
		conn, err := dial(ctx, addr)
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
		if errors.As(err, new(egress.Error)) && !errors.Is(err, egress.ErrNoTunnel) { // repeating a wrong password may lock the account
			break
		}
	}
	return nil, cmp.Or(first, ErrPrivate)
}

func (u Upstream) tunnelTo(ctx context.Context, addr string) (net.Conn, error) {
	attempt, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	conn, err := u.Proxy.Dial(attempt, addr, u.CAs)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) { // the proxy is not to blame
		return nil, ctx.Err()
	}
	return conn, err
}

// fullName requires a last label that starts with a letter, because proxies read 127.1 and 0x7f.0x1 as addresses.
var fullName = regexp.MustCompile(`^([a-z0-9_-]+\.)+[a-z][a-z0-9-]*$`)

// isRemoteName reports whether a host is neither an address nor a usual name for the proxy's own machine.
func isRemoteName(host string) bool {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	return fullName.MatchString(host) && !strings.HasSuffix(host, ".localhost") && !strings.HasPrefix(host, "localhost.")
}

// advise adds a remedy to the proxy's refusal of a destination.
func advise(err error, remedy string) error {
	if errors.Is(err, egress.ErrNoTunnel) {
		return egress.Error(fmt.Sprintf("%v: %s", err, remedy))
	}
	return err
}
