package program

import (
	"context"
	"net"
	"strconv"
	"strings"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	brokerfront "github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const remoteScheme = "tls://"

var (
	errBrokerAddress = exit.Usagef("write the address of a broker on the network as tls://HOST:PORT, such as tls://broker.acme.com:7444")

	// likeAddress matches what is meant for the network, and not as a socket's path.
	likeAddress = lazyregexp.New(`^[A-Za-z]+://|^[^/]*:\d+$`)
	hostOrIP    = lazyregexp.New(`^[\w.:-]+$`)
)

// IsRemote reports whether a broker's address is meant for the network. ParseRemote checks it.
func IsRemote(broker string) bool { return likeAddress.MatchString(broker) }

// ParseRemote reads tls://HOST:PORT. It returns the host in lower case.
func ParseRemote(broker string) (host, port string, _ error) {
	address, hasScheme := strings.CutPrefix(broker, remoteScheme)
	host, port, err := net.SplitHostPort(strings.ToLower(address))
	if n, portErr := strconv.ParseUint(port, 10, 16); !hasScheme || err != nil || portErr != nil || n == 0 || !hostOrIP.MatchString(host) {
		return "", "", errBrokerAddress
	}
	return host, port, nil
}

// remoteOf returns the broker on the network that may get a role's tokens: /hexr/broker/TENANT/HOST for the role's own tenant, unless
// the user has named another. Nothing that the server says has a part in that choice.
func (f *front) remoteOf(ctx context.Context, r *role) (*brokerfront.Remote, error) {
	host, port, err := ParseRemote(f.opts.Broker)
	if err != nil {
		return nil, err
	}
	if f.opts.Confined || f.cfg.Nested.Proxy != "" {
		return nil, exit.Usagef("the sandbox works only with the dev cluster's own broker: leave out --broker, and unset HEXR_BROKER")
	}
	if err := r.identify(ctx); err != nil {
		return nil, err
	}
	id, err := expectedBroker(f.opts.BrokerID, r, host)
	return &brokerfront.Remote{Address: net.JoinHostPort(host, port), ID: id, Bundle: func() (*x509bundle.Bundle, error) {
		_, bundle, err := f.roles[0].client.SVID() // the client of a late role is closed
		return bundle, err
	}}, err
}

func expectedBroker(named string, r *role, host string) (spiffeid.ID, error) {
	if named != "" {
		id, err := spiffeid.FromString(named)
		if err != nil {
			return id, exit.Usagef("--broker-id: use a SPIFFE ID, such as spiffe://%s/hexr/broker/%s/NAME", r.id.TrustDomain, r.id.Tenant)
		}
		return id, nil
	}
	id, err := spiffeid.FromString("spiffe://" + r.id.TrustDomain + "/hexr/broker/" + r.id.Tenant + "/" + strings.TrimSuffix(host, "."))
	if err != nil {
		return id, exit.Usagef("no broker's certificate can be named after the host %s: use a DNS name, or add --broker-id", host)
	}
	return id, nil
}
