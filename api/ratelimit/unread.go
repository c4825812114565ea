package ratelimit

import (
	"maps"
	"slices"
)

// maxUnread bounds the answers that one caller has not read yet. They wait in the node's memory, over
// gRPC and in sessions for as long as the connection lives.
const maxUnread = 32 << 20

// Connection is where a caller reads answers: a gRPC connection, a session, or one HTTP request.
type Connection struct {
	// Since its first answer; mu of the limiter guards these.
	usage   *usage
	close   func()
	written func() uint64 // bytes that have left the node
	seen    uint64        // of written, at the last look
	unread  uint64        // bytes of answers that have not left
	ended   bool          // calls may still finish, but their answers are dropped
}

// update subtracts what has left since the last look.
func (c *Connection) update() {
	now := c.written()
	left := min(now-c.seen, c.unread)
	c.seen, c.unread, c.usage.unread = now, c.unread-left, c.usage.unread-left
}

// CountAnswer counts an answer that is about to be sent. If the caller leaves too much unread, it
// closes the connection on which most of that waits.
func (p *Permit) CountAnswer(c *Connection, bytes int) {
	if p.Written == nil {
		return
	}
	p.limiter.mu.Lock()
	defer p.limiter.mu.Unlock()
	if c.ended {
		return
	}
	if c.usage == nil {
		c.usage, c.close, c.written = p.usage, p.Close, p.Written
		p.usage.connections[c] = struct{}{}
	}
	c.update()
	c.unread += uint64(bytes)
	p.usage.unread += uint64(bytes)
	if p.usage.unread <= maxUnread {
		return
	}
	for other := range p.usage.connections {
		other.update()
	}
	if p.usage.unread > maxUnread {
		byUnread := func(a, b *Connection) int { return int(a.unread) - int(b.unread) }
		go slices.MaxFunc(slices.Collect(maps.Keys(p.usage.connections)), byUnread).close()
	}
}

// Forget ends a connection for the limiter, with all that was unread on it.
func (l *Limiter) Forget(c *Connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.ended = true
	if c.usage != nil {
		c.usage.unread -= c.unread
		delete(c.usage.connections, c)
	}
}
