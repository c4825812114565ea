package relay

import (
	"bytes"
	"io"
	"net"
	"net/http"

	"github.com/hexrdev/hexrd/internal/duplex"
)

// Hijack takes a connection over, and responds with a status line and any headers. It returns nil if the program is gone.
func Hijack(w http.ResponseWriter, response string) net.Conn {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil
	}
	if _, err := io.WriteString(conn, "HTTP/1.1 "+response+"\r\n\r\n"); err != nil {
		_ = conn.Close()
		return nil
	}
	// Don't read on through buffered: it tells net/http of each timeout, which then ends the tunnel's context. The server
	// inside of a tunnel interrupts its own reads with timeouts.
	early, _ := buffered.Peek(buffered.Reader.Buffered())
	return &BufferedConn{conn, io.MultiReader(bytes.NewReader(early), conn)}
}

// BufferedConn reads what came behind the CONNECT first.
type BufferedConn struct {
	net.Conn
	io.Reader
}

func (c *BufferedConn) Read(p []byte) (int, error) { return c.Reader.Read(p) }

// CloseWrite tells the program that no more comes.
func (c *BufferedConn) CloseWrite() error { return duplex.CloseWrite(c.Conn) }
