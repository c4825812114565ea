package sandbox

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const loopback = "127.0.0.1"

var (
	hostName   = lazyregexp.New(`^[a-z0-9_][a-z0-9_.-]{0,252}$`)
	errService = errors.New("use HOST, HOST:PORT or localhost:PORT, without a scheme, path or wildcard")
)

// parseService reads HOST[:PORT]. It returns localhost as an address.
func parseService(text string) (host, port string, _ error) {
	text = strings.ToLower(text)
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = text, "443"
	}
	if host == "localhost" || host == "::1" {
		host = loopback
	}
	number, badPort := strconv.ParseUint(port, 10, 16)
	if ip := net.ParseIP(host); badPort != nil || number == 0 || ip == nil && !hostName.MatchString(host) || ip.IsLoopback() && err != nil {
		return "", "", errService
	}
	return host, strconv.FormatUint(number, 10), nil
}

func (p *Plan) planPorts(flags devproject.Sandbox) error {
	for i, text := range flags.Reach {
		switch host, port, err := parseService(text); {
		case err != nil: // it may be a URL with a password
			return fmt.Errorf("--reach, host %d: %w", i+1, err)
		case IsLocal(text):
			p.Outbound = append(p.Outbound, net.JoinHostPort(host, port))
		default:
			p.Reach = append(p.Reach, net.JoinHostPort(host, port))
		}
	}
	for _, port := range distinct(flags.Publish) {
		address := net.JoinHostPort(loopback, strconv.Itoa(port))
		if _, _, err := parseService(address); err != nil || slices.Contains(p.Outbound, address) {
			return fmt.Errorf("--publish %d: use a port from 1 to 65535 that --reach does not name", port)
		}
		p.Published = append(p.Published, address)
	}
	return nil
}

func distinct[T int | string](lists ...[]T) []T {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// planTunnels gives each service's host a loopback address, for clients that ignore HTTPS_PROXY. It returns /etc/hosts.
func (p *Plan) planTunnels(services []string) []byte {
	machine, _ := os.Hostname()
	hosts := fmt.Appendf(nil, "%s localhost %s\n", loopback, machine)
	address, previous := netip.MustParseAddr("127.77.0.0"), ""
	for _, service := range distinct(services) {
		host, port, err := parseService(service)
		if err != nil || net.ParseIP(host) != nil {
			continue
		}
		if host != previous {
			address, previous = address.Next(), host
			hosts = fmt.Appendf(hosts, "%s %s\n", address, host)
		}
		p.Tunnels[net.JoinHostPort(address.String(), port)] = service
	}
	return hosts
}

// flagValues writes services as --reach takes them.
func flagValues(services []string) (values []string) {
	for _, service := range services {
		if port, local := strings.CutPrefix(service, loopback+":"); local {
			service = "localhost:" + port
		} else if _, err := netip.ParseAddrPort(service); err != nil {
			service = strings.TrimSuffix(service, ":443")
		}
		values = append(values, service)
	}
	return values
}

// NormalHosts checks values of --reach, and gives each service one spelling.
func NormalHosts(reach []string) ([]string, error) {
	var p Plan
	err := p.planPorts(devproject.Sandbox{Reach: reach})
	return flagValues(slices.Concat(p.Reach, p.Outbound)), err
}

// IsLocal reports whether a value of --reach is on loopback. A relay leads there, and not the proxy.
func IsLocal(reach string) bool {
	host, _, _ := parseService(reach)
	return net.ParseIP(host).IsLoopback()
}
