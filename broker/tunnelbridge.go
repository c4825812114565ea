package broker

import (
	"crypto/ecdsa"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

var (
	errHostLoopback = &client.Error{Code: codes.PermissionDenied, Reason: "PRIVATE_ADDRESS",
		Message: "the proxy does not connect containers to the host's loopback: add the host name to the service's NO_PROXY"}
	errBridgeLead = &client.Error{Code: codes.PermissionDenied, Reason: "NO_LEAD",
		Message: "a container must send the whole placeholder, with its random prefix: use the value in the file of `hexrd project env --containers`"}
)

// Persist gives the CA a lasting key, so that programs still trust the front after it restarts. Call it after all
// other setup, and before Certificate.
//
// bridge, unless it is empty, is the host name under which containers reach the front. Strangers can reach such a front too. Every
// tunnel then needs the password, none leads to loopback, and a base URL works only with the leads of RequireLeads.
func (t *Tunnels) Persist(key *ecdsa.PrivateKey, bridge string) (err error) {
	names := t.ca.cert.PermittedDNSDomains
	if bridge != "" {
		names = append(names, bridge)
		t.bridge, t.SameUser, t.Keyless, t.upstream.noLoopback = bridge, false, nil, true
		t.dial = t.upstream.anywhere().dial
	}
	t.lasting = true
	t.ca, err = newTunnelCA(names, key)
	return err
}

func (t *Tunnels) onBridge() bool { return t != nil && t.bridge != "" }

func (t *Tunnels) toBridge(r *http.Request) bool {
	host, _, _ := net.SplitHostPort(r.Host)
	return t.onBridge() && host == t.bridge
}

// checkBridgeLead makes a base URL from a container's log useless by itself.
func (t *Tunnels) checkBridgeLead(r *http.Request) error {
	if !t.onBridge() {
		return nil
	}
	texts := []string{r.URL.Path, decodeField(r.URL.RawQuery)}
	for _, values := range r.Header {
		for _, value := range values {
			texts = append(texts, decodeBasic(value))
		}
	}
	for _, path := range secretsOf(r) {
		lead := t.leads.bindings[path].GetLead()
		if lead == "" || !slices.ContainsFunc(texts, func(text string) bool { return hasLead(text, lead) }) {
			return errBridgeLead
		}
	}
	return nil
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
