package outbound

import "testing"

// `make test-proxy` tests these rules with a resolver and a proxy.
func TestOnlyTheDevBrokerSuitsLaptops(t *testing.T) {
	for addr, want := range map[string]struct{ vpn, byName bool }{
		"api.openai.com:443":        {true, true},
		"api.openai.com:8443":       {vpn: true},
		"acme.openai.azure.com:443": {vpn: true},
		"198.18.0.1:443":            {},
		"[::ffff:198.18.0.1]:443":   {},
		"0xc6.0x120001:443":         {},
		":443":                      {},
	} {
		for _, u := range []Upstream{{}, {Dev: true}} {
			allows := func(ip string) bool { return u.resolving(addr).check("", ip+":443", nil) == nil }
			if vpn, byName := allows("198.18.0.1"), u.fallsBackToName(addr); vpn != (u.Dev && want.vpn) || byName != (u.Dev && want.byName) || allows("10.0.0.1") {
				t.Errorf("%s with Dev=%t: VPN %t, by name %t", addr, u.Dev, vpn, byName)
			}
		}
	}
}
