// Package outbound opens the connections to services, for brokers and for a front's requests without a placeholder. It decides which
// addresses they may reach, and through which proxy.
package outbound

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/egress"
)

const DialTimeout = 10 * time.Second

// Upstream says how services are reached: always by https, with a certificate for the name that the
// cluster allowed. The zero value reaches public addresses alone.
type Upstream struct {
	// ConnectTo has HOST:PORT to dial in place of a service's. The service's name is verified.
	ConnectTo map[string]string
	Private   []netip.Prefix // addresses that are allowed though they are not public
	CAs       *x509.CertPool // nil: the system's
	// Proxy carries the connections to HTTPS services. Databases are reached directly, as their own clients do.
	Proxy Proxy
	// Dev suits a laptop's network. Names may resolve into 198.18.0.0/15, as with some VPN clients. The proxy is asked for a preset's
	// host by name if it refuses the address, or if the name does not resolve here.
	Dev bool
	// MaxSpares is the most connections that a broker opens in advance to each HTTP/1.1 service. Anything below 3 means 3.
	MaxSpares int

	unchecked  bool // see anywhere
	NoLoopback bool // for containers, even if unchecked
}

// Transport gives each request a connection of its own. A service that leaves a body unread takes it for the beginning of the
// next request on that connection. An agent could use that to wrap a request of its own around the next key.
func (u Upstream) Transport() *http.Transport {
	return &http.Transport{
		DialContext:         relay.KeepingEarlyAnswers(u.Dial),
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: u.CAs},
		TLSHandshakeTimeout: DialTimeout,
		DisableKeepAlives:   true,
		DisableCompression:  true,

		MaxResponseHeaderBytes: 256 << 10,
	}
}

// Anywhere is for traffic without a secret, which may go wherever the program itself could connect.
func (u Upstream) Anywhere() Upstream {
	u.unchecked = true
	return u
}

// Dial opens every outbound connection of brokers and fronts.
func (u Upstream) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	to := cmp.Or(u.ConnectTo[addr], addr)
	if u.Proxy.Covers(addr) && u.Proxy.Covers(to) {
		return u.dialProxied(ctx, to)
	}
	return u.dialDirect(ctx, network, to)
}

func (u Upstream) dialDirect(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: DialTimeout, Control: u.resolving(addr).check}
	return d.DialContext(ctx, network, addr)
}

var ErrPrivate = errors.New("not a public address")

// check sees the very address that is connected to, so that a DNS answer can't change after it.
func (u Upstream) check(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if u.NoLoopback && isThisHost(to.Addr()) {
		return ErrHostLoopback
	}
	if err != nil || u.unchecked {
		return err
	}
	ip := to.Addr().Unmap().WithZone("") // no prefix contains an address with a zone
	for _, p := range u.Private {
		if p.Contains(ip) {
			return nil
		}
	}
	for _, p := range notPublic {
		if p.Contains(ip) {
			return ErrPrivate
		}
	}
	return nil
}

// notPublic are the special blocks of IANA's registries. Some IPv6 blocks lead to IPv4 addresses.
var notPublic = prefixes(
	"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24",
	"192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",
	"::/3", "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20", "4000::/2", "8000::/1",
)

func prefixes(texts ...string) (all []netip.Prefix) {
	for _, t := range texts {
		all = append(all, netip.MustParsePrefix(t))
	}
	return all
}

// ExplainUpstream says why a service gave no answer. Texts of the libraries stay out: they quote
// addresses.
func ExplainUpstream(ctx context.Context, err error) error {
	const behindProxy = ". If HTTPS needs a proxy there, start the broker with --upstream-proxy, or for the dev cluster export HTTPS_PROXY"
	var ended *client.Error
	var proxy egress.Error
	var dns *net.DNSError
	var network *net.OpError
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(context.Cause(ctx), &ended), errors.As(err, &ended):
		return ended
	case errors.Is(err, ErrPrivate):
		return &client.Error{Code: codes.PermissionDenied, Reason: "PRIVATE_ADDRESS",
			Message: "the service's host name resolves to a private address: start the broker with --private CIDR to allow that, or run `hexrd dev stop` and export HEXRD_PRIVATE=CIDR"}
	case errors.As(err, &proxy):
		return wire.Unavailable("UPSTREAM", proxy.Error())
	case errors.As(err, &dns):
		return wire.Unavailable("UPSTREAM", "the broker cannot resolve the service's host name: check the network and DNS on the broker's machine"+behindProxy)
	case errors.As(err, &network) && network.Op == "dial":
		return wire.Unavailable("UPSTREAM", "the broker cannot connect to the service: check the network and firewall on the broker's machine"+behindProxy)
	case errors.As(err, &certificate):
		return wire.Unavailable("UPSTREAM", ExplainCertificate(err, "start the broker with --upstream-ca FILE, or run `hexrd dev stop` and export HEXRD_UPSTREAM_CA=FILE"))
	}
	return wire.Unavailable("UPSTREAM", "the service did not respond to the broker, but may have processed the request")
}

// ExplainCertificate says why a service could not be verified. trust is the remedy for an unknown CA.
func ExplainCertificate(err error, trust string) string {
	const failed = "the service's TLS certificate failed verification: "
	if errors.As(err, new(x509.HostnameError)) {
		return failed + "it is for another host. Check the host's name, and whether this network requires a sign-in"
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return failed + "it has expired or is not yet valid. Check this machine's clock, or have the certificate renewed"
	}
	return failed + "to trust a private CA, or a proxy that inspects TLS, " + trust
}

// DialFromSandbox connects to a service that the user has allowed. A name must resolve to an address that u allows.
func (u Upstream) DialFromSandbox(ctx context.Context, network, to string) (net.Conn, error) {
	if _, err := netip.ParseAddrPort(to); err == nil { // the user named this very address
		return u.Anywhere().Dial(ctx, network, to)
	}
	return u.Dial(ctx, network, to)
}

// isThisHost includes the zero address, which is what ":PORT" is parsed as.
func isThisHost(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	return !ip.IsValid() || ip.IsLoopback() || ip.IsUnspecified()
}

func mayNameThisHost(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return !isRemoteName(host) && isThisHost(ip)
}

var ErrHostLoopback = &client.Error{Code: codes.PermissionDenied, Reason: "PRIVATE_ADDRESS",
	Message: "the proxy does not connect containers to the host's loopback: add the host name to the service's NO_PROXY"}
