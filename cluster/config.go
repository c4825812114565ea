package cluster

import (
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"runtime"
	"syscall"
	"time"
)

// Peer is the node or the client at the other end of a connection.
type Peer struct {
	ID       string // SPIFFE ID; empty: no certificate, or none that verifies
	Node     string // node ID of callers of the node class, else empty
	NotAfter time.Time
	Kind     string
	Addr     string
	Signers  []uint64  // that its SVID depends on, if it logged in
	IssuedAt time.Time // of its SVID

	// A node proves these when it introduces itself. They are empty for callers.

	Epoch    Epoch
	AuditKey ed25519.PublicKey
	Moves    Moves
}

// TLS is this node's identity, and whom it trusts.
type TLS interface {
	// Server is the configuration of a server. With require, a handshake without a valid
	// certificate fails.
	Server(alpn []string, require bool) *tls.Config
	// Client is the configuration for dialling a node. Without an ID any node of the trust
	// domain may answer.
	Client(nodeID string, alpn ...string) *tls.Config
	// Authenticate says who the peer of a connection is now.
	Authenticate(tls.ConnectionState) (Peer, error)
	// Updated returns a channel that is closed when the SVID or a bundle changes.
	Updated() <-chan struct{}
}

// Admission says who may stay connected.
type Admission interface {
	// IsMember reports whether a node may open raft streams: it is of this epoch, has the
	// disk that it joined with last, and is not fenced.
	IsMember(Peer) bool
	// Fenced reports whether a later copy of a node's disk has taken its place.
	Fenced(Peer) bool
	// Refused reports whether a caller may be connected no longer.
	Refused(Peer) bool
	// Changed returns a channel that is closed when one of the answers may change.
	Changed() <-chan struct{}
}

// Config of a Listener.
type Config struct {
	Bind      string // host:port
	Advertise string // host:port that others dial
	TLS       TLS
	Admission Admission
	// Introduction is what this node says of itself on raft streams.
	Introduction Introduction
	Limits       Limits
	// TenantOf returns the tenant of a SPIFFE ID, or "" for an operator or a service of the whole cluster. It must not block. If it
	// is nil, all callers share one tenant.
	TenantOf func(id string) string
	Load     Load
}

const (
	// handshakeTimeout is as long as clients wait. Ending a slow handshake wastes its work and causes another, and
	// Limits.Handshakes bounds the unfinished ones anyway.
	handshakeTimeout = 20 * time.Second
	// acceptTimeout is how long a connection then waits for the server of its protocol.
	acceptTimeout = 5 * time.Second
)

// Limits bound what strangers cost. Zero fields mean the defaults.
type Limits struct {
	Handshakes int           // unfinished at once; 1024, and at most a quarter of Connections
	MaxAge     time.Duration // of a connection; 12 h
	// HandshakeRate is the handshakes per second for one address and protocol; 250. Bursts may be twice as large.
	HandshakeRate int
	// HandshakeRateAll is the same for all addresses together; 500 for each processor, about half of its time. When a node stops, all
	// its clients reconnect to the others at once, and without this limit their handshakes would starve all other work.
	HandshakeRateAll int
	// Connections is the size of PoolTenants; 6000, and at most a third of the process's file descriptors. PoolAnonymous adds a
	// quarter of that, and PoolOperators an eighth.
	Connections int
	// ConnectionsPeer are open at once of one identity, or of one address without
	// one; half of Connections.
	ConnectionsPeer int
}

func (l Limits) withDefaults() Limits {
	set := func(n *int, d int) {
		if *n == 0 {
			*n = d
		}
	}
	set(&l.HandshakeRate, 250)
	set(&l.HandshakeRateAll, 500*runtime.GOMAXPROCS(0))
	set(&l.Connections, min(6000, MaxConnections()))
	set(&l.Handshakes, max(1, min(1024, l.Connections/4)))
	set(&l.ConnectionsPeer, l.Connections/2)
	if l.MaxAge == 0 {
		l.MaxAge = 12 * time.Hour
	}
	return l
}

// MaxConnections is the highest Limits.Connections with which callers leave this process half of its file descriptors.
func MaxConnections() int { return descriptors() / 3 }

// descriptors that this process may have open.
func descriptors() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return 1024
	}
	return int(min(l.Cur, 1<<20))
}

// Validate says what is missing.
func (c Config) Validate() error {
	if c.Bind == "" || c.Advertise == "" || c.TLS == nil || c.Admission == nil || c.Introduction.Epoch == nil || c.Introduction.AuditKey == nil {
		return errors.New("cluster: bind, advertise, TLS, admission and introduction are required")
	}
	return nil
}
