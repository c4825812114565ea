package outbound

import (
	"net"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

// vpnAddresses are what some VPN clients resolve every name to.
var vpnAddresses = prefixes("198.18.0.0/15")

// resolving returns the rules for the addresses that HOST:PORT resolves to.
func (u Upstream) resolving(addr string) Upstream {
	if host, _, _ := net.SplitHostPort(addr); u.Dev && isRemoteName(host) {
		u.Private = slices.Concat(u.Private, vpnAddresses)
	}
	return u
}

// fallsBackToName reports whether the proxy may resolve HOST:PORT if its address does not work. Only a preset's fixed hosts
// qualify, because no agent can point those at a private address.
func (u Upstream) fallsBackToName(addr string) bool {
	if !u.Dev {
		return false
	}
	_, found := presets.Find(func(s presets.Service) bool {
		return slices.ContainsFunc(s.Targets, func(t *hexrv1.Target) bool { return t.GetHost()+":443" == addr })
	})
	return found
}
