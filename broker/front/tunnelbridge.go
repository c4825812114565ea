package front

import (
	"crypto/ecdsa"
	"net"
	"net/http"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

var (
	errBridgeLead = &client.Error{Code: codes.PermissionDenied, Reason: "NO_LEAD",
		Message: "a container must send the whole placeholder, with its random prefix: use the value in the file of `hexrd project env --containers`"}
)

// Persist gives the CA a lasting key, so that programs still trust the front after it restarts. Call it after all
// other setup, and before Certificate.
//
// bridge, unless it is empty, is the host name under which containers reach the front. Strangers can reach such a front too. Every
// tunnel then needs the password, none leads to loopback, and a base URL works only with the leads in Config.URLRules.
func (t *Tunnels) Persist(key *ecdsa.PrivateKey, bridge string) (err error) {
	names := t.ca.cert.PermittedDNSDomains
	if bridge != "" {
		names = append(names, bridge)
		t.bridge, t.SameUser, t.Keyless, t.upstream.NoLoopback = bridge, false, nil, true
		t.dial = t.upstream.Anywhere().Dial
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
	for _, path := range wire.SecretsOf(r) {
		if lead := t.rules[path].Lead; lead == "" || !wire.AnyHasLead(wire.TextsOf(r), path, lead) {
			return errBridgeLead
		}
	}
	return nil
}
