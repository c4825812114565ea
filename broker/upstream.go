package broker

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

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/egress"
)

const dialTimeout = 10 * time.Second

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
	noLoopback bool // for containers, even if unchecked
}

// transport gives each request a connection of its own. A service that leaves a body unread takes it for the beginning of the
// next request on that connection. An agent could use that to wrap a request of its own around the next key.
func (u Upstream) transport() *http.Transport {
	return &http.Transport{
		DialContext:         keepingEarlyAnswers(u.dial),
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: u.CAs},
		TLSHandshakeTimeout: dialTimeout,
		DisableKeepAlives:   true,
		DisableCompression:  true,

		MaxResponseHeaderBytes: 256 << 10,
	}
}

// anywhere is for traffic without a secret, which may go wherever the program itself could connect.
func (u Upstream) anywhere() Upstream {
	u.unchecked = true
	return u
}

// dial opens every outbound connection of brokers and fronts.
func (u Upstream) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	to := cmp.Or(u.ConnectTo[addr], addr)
	if u.Proxy.Covers(addr) && u.Proxy.Covers(to) {
		return u.dialProxied(ctx, to)
	}
	return u.dialDirect(ctx, network, to)
}

func (u Upstream) dialDirect(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout, Control: u.resolving(addr).check}
	return d.DialContext(ctx, network, addr)
}

var errPrivate = errors.New("not a public address")

// check sees the very address that is connected to, so that a DNS answer can't change after it.
func (u Upstream) check(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if u.noLoopback && isThisHost(to.Addr()) {
		return errHostLoopback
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
			return errPrivate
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

func unavailable(reason, message string) error {
	return &client.Error{Code: codes.Unavailable, Reason: reason, Message: message}
}

// explainUpstream says why a service gave no answer. Texts of the libraries stay out: they quote
// addresses.
func explainUpstream(ctx context.Context, err error) error {
	const behindProxy = ". If HTTPS needs a proxy there, start the broker with --upstream-proxy, or for the dev cluster export HTTPS_PROXY"
	var ended *client.Error
	var proxy egress.Error
	var dns *net.DNSError
	var network *net.OpError
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(context.Cause(ctx), &ended), errors.As(err, &ended):
		return ended
	case errors.Is(err, errPrivate):
		return &client.Error{Code: codes.PermissionDenied, Reason: "PRIVATE_ADDRESS",
			Message: "the service's host name resolves to a private address: start the broker with --private CIDR to allow that, or run `hexrd dev stop` and export HEXRD_PRIVATE=CIDR"}
	case errors.As(err, &proxy):
		return unavailable("UPSTREAM", proxy.Error())
	case errors.As(err, &dns):
		return unavailable("UPSTREAM", "the broker cannot resolve the service's host name: check the network and DNS on the broker's machine"+behindProxy)
	case errors.As(err, &network) && network.Op == "dial":
		return unavailable("UPSTREAM", "the broker cannot connect to the service: check the network and firewall on the broker's machine"+behindProxy)
	case errors.As(err, &certificate):
		return unavailable("UPSTREAM", explainCertificate(err, "start the broker with --upstream-ca FILE, or run `hexrd dev stop` and export HEXRD_UPSTREAM_CA=FILE"))
	}
	return unavailable("UPSTREAM", "the service did not respond to the broker, but may have processed the request")
}

// explainCertificate says why a service could not be verified. trust is the remedy for an unknown CA.
func explainCertificate(err error, trust string) string {
	const failed = "the service's TLS certificate failed verification: "
	if errors.As(err, new(x509.HostnameError)) {
		return failed + "it is for another host. Check the host's name, and whether this network requires a sign-in"
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return failed + "it has expired or is not yet valid. Check this machine's clock, or have the certificate renewed"
	}
	return failed + "to trust a private CA, or a proxy that inspects TLS, " + trust
}
