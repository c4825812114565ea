package cluster

import (
	"crypto/tls"
	"sync"
	"sync/atomic"
	"time"
)

// Conn is a connection after its TLS handshake. It closes when its peer's SVID expires, or when the peer is blocked or removed. After
// a pause of this process, nothing more is written to a client's connection.
type Conn struct {
	*tls.Conn
	peer    Peer
	proto   protocol
	dialled bool         // by this node, not accepted
	verify  func() error // checks the peer's certificate against the current bundle

	pause       *pauseDetector // of the process
	muted       atomic.Bool    // nothing may be written any more
	wasRefused  atomic.Bool    // its caller was refused when it connected, and is told so at each call
	cameRefused bool           // the first value of wasRefused

	written     atomic.Uint64
	unseenCalls int // see frameGuard

	opened   time.Time
	calls    atomic.Int64 // in progress
	streams  atomic.Int64 // among those
	lastUsed atomic.Int64 // when a call last began or ended, as a time.Duration since opened

	timer  *time.Timer
	owner  *connections
	holder string // see CountAs; the owner's mu guards it
	once   sync.Once
	err    error
}

// Peer is who is at the other end. It has no ID if there was no valid certificate.
func (c *Conn) Peer() Peer { return c.peer }

// caller reports a connection from a client, not to or from another node.
func (c *Conn) caller() bool { return !c.dialled && c.peer.Node == "" }

// paused reports that this process was paused since the connection began. What a caller sent
// before the pause, and what it was about to be answered, may be out of date.
// It asks the detector first, because the detector mutes the connection before it stops reporting the pause.
func (c *Conn) paused() bool { return c.caller() && (c.pause.paused() || c.muted.Load()) }

// Read drops data that arrived during a pause. The client has retried at another node since. If the cluster has already forgotten that
// request id, the change would be applied twice.
func (c *Conn) Read(b []byte) (int, error) {
	if limited, ok := c.NetConn().(*readLimit); ok {
		limited.remaining.Store(maxPerRead)
	}
	n, err := c.Conn.Read(b)
	if c.paused() {
		return 0, errPaused
	}
	return n, err
}

// Write drops answers from before a pause: the caller may have been blocked since. readLimit checks that below TLS, because a pause
// can also begin while an answer is being encrypted.
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.written.Add(uint64(n))
	return n, err
}

// Written counts the bytes that were sent.
func (c *Conn) Written() uint64 { return c.written.Load() }

// CountAs makes a connection without a certificate count towards the limit of an identity, whose verified token it has just carried.
// It may evict another connection. It grants nothing: Peer stays as it is.
func (c *Conn) CountAs(id string) {
	if victim := c.owner.recount(c, id); victim != nil {
		_ = victim.Close()
	}
}

// AddCalls records that calls begin, or with a negative n that they end. A full node evicts connections without calls first.
func (c *Conn) AddCalls(n int) {
	c.lastUsed.Store(int64(time.Since(c.opened)))
	c.calls.Add(int64(n))
}

// AddStreams records how many of the calls are streams, which Listener.Shed does not wait for.
func (c *Conn) AddStreams(n int) { c.streams.Add(int64(n)) }

// unusedFor returns how long the connection has had no call.
func (c *Conn) unusedFor(now time.Time) time.Duration {
	if c.calls.Load() > 0 {
		return 0
	}
	return now.Sub(c.opened) - time.Duration(c.lastUsed.Load())
}

// Close closes the connection. Further calls do nothing.
func (c *Conn) Close() error {
	c.once.Do(func() {
		c.owner.forget(c)
		// Not tls.Conn.Close alone: it may wait for a peer that does not read.
		force := time.AfterFunc(closeGrace, func() { _ = c.NetConn().Close() })
		defer force.Stop()
		c.err = c.Conn.Close()
	})
	return c.err
}

const closeGrace = time.Second
