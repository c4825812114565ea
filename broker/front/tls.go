package front

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"io"
	"net"
	"sync"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/internal/duplex"
)

const (
	frontIP = "127.0.0.1"
	// tlsHandshake is the first byte that a TLS client sends. No HTTP request starts with it.
	tlsHandshake = 0x16
)

// alsoTLS makes the front's listener accept TLS beside plain HTTP. Google's Python SDK needs that for Gemini Live, because it
// turns any base URL into wss://. Without tunnels the program trusts no CA of ours, so l stays as it is.
func (t *Tunnels) alsoTLS(l net.Listener) net.Listener {
	if t == nil {
		return l
	}
	return sniffingListener{l, t.ca.config(cmp.Or(t.bridge, frontIP))}
}

type sniffingListener struct {
	net.Listener
	config *tls.Config
}

func (l sniffingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return sniffedConn{conn, sync.OnceValue(func() net.Conn {
		first := make([]byte, 1)
		n, _ := conn.Read(first) // the next read repeats an error
		whole := &relay.BufferedConn{Conn: conn, Reader: io.MultiReader(bytes.NewReader(first[:n]), conn)}
		if first[0] == tlsHandshake {
			return tls.Server(whole, l.config)
		}
		return whole
	})}, nil
}

// sniffedConn chooses its protocol at the first read, so that a silent client cannot block Accept.
type sniffedConn struct {
	net.Conn
	stream func() net.Conn
}

func (c sniffedConn) Read(p []byte) (int, error)  { return c.stream().Read(p) }
func (c sniffedConn) Write(p []byte) (int, error) { return c.stream().Write(p) }
func (c sniffedConn) CloseWrite() error           { return duplex.CloseWrite(c.stream()) }
