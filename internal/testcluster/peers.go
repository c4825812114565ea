package testcluster

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/server/keyring"
)

// Peers calls nodes as another one would, also with what its program would not say. A node of the
// cluster has its own audit key, others get one.
func (c *Cluster) Peers(path string, clusterID [16]byte) *cluster.Peers {
	c.t.Helper()
	return c.PeersWithKey(path, clusterID, c.auditKey(strings.TrimPrefix(path, "/hexr/node/")))
}

func (c *Cluster) auditKey(id string) ed25519.PrivateKey {
	c.t.Helper()
	n := c.nodes[id]
	if n == nil {
		_, key, err := ed25519.GenerateKey(nil)
		if err != nil {
			c.t.Fatal(err)
		}
		return key
	}
	file := keyring.NodeKeyFile{Dir: n.config.DataDir, Logger: slog.New(slog.DiscardHandler)}
	own, err := keyring.OpenOwnKeys(c.t.Context(), file, n.config.Unseal, id)
	if err != nil {
		c.t.Fatal(err)
	}
	return own.Audit
}

// PeersWithKey is Peers of a node that proves this audit key.
func (c *Cluster) PeersWithKey(path string, clusterID [16]byte, key ed25519.PrivateKey) *cluster.Peers {
	c.t.Helper()
	source, err := identity.Open(c.t.Context(), identity.Config{Socket: c.Socket(path, time.Hour)})
	if err != nil {
		c.t.Fatal(err)
	}
	p := cluster.NewPeers(cluster.PeersConfig{TLS: peerTLS{source}, Introduction: cluster.Introduction{
		Epoch: func() cluster.Epoch { return cluster.Epoch{Cluster: clusterID} }, AuditKey: func() ed25519.PrivateKey { return key },
	}})
	c.t.Cleanup(func() { _, _ = p.Close(), source.Close() })
	return p
}

// ID of the cluster.
func (c *Cluster) ID() [16]byte {
	c.t.Helper()
	st, err := c.Operator.Status(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	id, err := hex.DecodeString(st.GetClusterId())
	if err != nil {
		c.t.Fatal(err)
	}
	return [16]byte(id)
}

// peerTLS is an identity as the network between nodes needs it.
type peerTLS struct{ identity.Source }

func (p peerTLS) Server(alpn []string, require bool) *tls.Config {
	return identity.ServerTLS(p.Source, identity.Only(Domain), identity.ServerOptions{ALPN: alpn, Require: require})
}

func (p peerTLS) Client(nodeID string, alpn ...string) *tls.Config {
	return identity.ClientTLS(p.Source, identity.AuthorizeNode(Domain, nodeID), alpn...)
}

func (p peerTLS) Authenticate(tls.ConnectionState) (cluster.Peer, error) {
	return cluster.Peer{}, errors.New("it accepts nobody")
}
