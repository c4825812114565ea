package broker

import (
	"fmt"
	"net"
	"net/http"
	"sync"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/failurelog"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/client"
)

// maxConnections bounds what one user of the machine has open at a broker. Each can have one request.
const maxConnections = 2048

// maxSurplus further connections are accepted, so that their requests can be told of the limit.
const maxSurplus = 512

var errCrowded = &client.Error{Code: codes.ResourceExhausted, Reason: "TOO_MANY_IN_FLIGHT",
	Message: fmt.Sprintf("the broker allows each Unix user %d requests in flight: wait for some to finish, or run another broker", maxConnections)}

// agentListener bounds a user's connections, to leave room for other users.
type agentListener struct {
	net.Listener
	activity *activity
	log      *failurelog.Log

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
		if open := l.count(user, 1); open <= maxConnections+maxSurplus {
			conn := &agentConn{Conn: c, user: user, surplus: open > maxConnections}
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

// refuseSurplus answers the requests beyond a user's limit. A front's own calls pass, since they keep its running requests alive.
func (l *agentListener) refuseSurplus(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(relay.ConnKey{}).(*agentConn)
		if conn.surplus && l.count(conn.user, 0) > maxConnections && r.RequestURI != "/" {
			l.log.Refused(errCrowded)
			refuse(w, r, errCrowded)
			return
		}
		next.ServeHTTP(w, r)
	})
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
	user    uint32
	surplus bool
	closed  func()
}

func (c *agentConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
