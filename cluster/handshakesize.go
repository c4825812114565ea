package cluster

import (
	"errors"
	"net"
)

// maxHandshake is how many bytes a peer may send before it is identified: enough for a chain of eight certificates.
// crypto/tls would take 256 KiB of certificates, which can be 20 MiB once they are parsed.
const maxHandshake = 16 << 10

var errLongHandshake = errors.New("the TLS handshake is too long")

// handshakeConn reads at most maxHandshake bytes until its handshake is finished.
type handshakeConn struct {
	net.Conn
	read     int
	finished bool
}

func (c *handshakeConn) Read(p []byte) (int, error) {
	if c.finished {
		return c.Conn.Read(p)
	}
	if c.read == maxHandshake {
		return 0, errLongHandshake
	}
	n, err := c.Conn.Read(p[:min(len(p), maxHandshake-c.read)])
	c.read += n
	return n, err
}
