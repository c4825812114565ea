package broker

import (
	"net"
	"net/http"
	"sync"
)

// maxConnections bounds what one user of the machine has open at a broker. Each can have one request.
const maxConnections = 512

// agentListener closes a user's connections beyond maxConnections, to leave room for other users.
type agentListener struct {
	net.Listener
	activity *activity

	mu   sync.Mutex
	open map[uint32]int // by user
}

func (l *agentListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		user := userOf(c)
		if l.count(user, 1) <= maxConnections {
			conn := &agentConn{Conn: c}
			conn.closed = sync.OnceFunc(func() {
				l.count(user, -1)
				l.activity.note(conn, http.StateClosed)
			})
			return conn, nil
		}
		l.count(user, -1)
		_ = c.Close()
	}
}

// count adds to a user's connections, and returns how many there are.
func (l *agentListener) count(user uint32, n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[user] += n
	if l.open[user] == 0 {
		delete(l.open, user)
	}
	return l.open[user]
}

type agentConn struct {
	net.Conn
	closed func()
}

func (c *agentConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
