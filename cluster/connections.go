package cluster

import (
	"sync"
	"time"
)

// connections keeps the open connections of one owner: the listener, or the pool of calls to
// other nodes. It closes a connection when the peer's certificate ends, when a new trust bundle
// no longer verifies it, when the peer is blocked or removed, and at a maximum age.
type connections struct {
	tls       TLS
	admission Admission // nil: a valid certificate is enough
	pause     *pauseDetector
	// introduction is sent on the connections that this node dials.
	introduction Introduction
	tcp          tcpDialer

	mu     sync.Mutex
	open   map[*Conn]struct{}
	room   *room
	checks uint64 // counts the checks of all connections

	done chan struct{}
	once sync.Once
	wg   sync.WaitGroup
}

// newConnections starts the goroutines that watch; close ends them.
func newConnections(t TLS, a Admission, i Introduction, r *room) *connections {
	s := &connections{
		tls: t, admission: a, introduction: i, room: r, open: map[*Conn]struct{}{}, done: make(chan struct{}),
		pause: newPauseDetector(pauseLimit),
	}
	s.wg.Go(func() { s.pause.run(s.done, s.endCallers) })
	s.wg.Go(func() { s.watch(t.Updated, unverified) })
	if a != nil {
		s.wg.Go(func() { s.watch(a.Changed, s.refused, s.notMember) })
	}
	return s
}

// begin is called before a peer is verified, and its result is passed to add. If all connections were re-checked in between, this one
// missed that check, so add repeats it.
func (s *connections) begin() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.checks
}

// add takes ownership of a connection with a verified peer. It closes the connection and returns
// false if the owner is closing, or the peer is refused by now.
func (s *connections) add(c *Conn, began uint64) bool {
	victim, again, ok := s.insert(c, began)
	if victim != nil {
		_ = victim.Close()
	}
	if ok && again && (unverified(c) || s.admission != nil && (s.refused(c) || s.notMember(c))) {
		ok = false
	}
	if !ok {
		_ = c.Close()
	}
	return ok
}

func (s *connections) insert(c *Conn, began uint64) (victim *Conn, again, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.owner, c.pause = s, s.pause
	select {
	case <-s.done:
		return nil, false, false
	default:
	}
	c.opened = time.Now()
	if c.caller() {
		victim = s.room.enter(c)
	}
	life := s.room.limits.MaxAge
	if !c.peer.NotAfter.IsZero() {
		life = min(life, time.Until(c.peer.NotAfter))
	}
	c.timer = time.AfterFunc(life, func() { _ = c.Close() })
	s.open[c] = struct{}{}
	return victim, began != s.checks, true
}

// recount moves a connection to the count of a token's holder. It returns the connection to close for it, or nil.
func (s *connections) recount(c *Conn, holder string) (victim *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, open := s.room.accounts[c]; !open || c.peer.ID != "" || c.holder == holder {
		return nil
	}
	s.room.leave(c)
	c.holder = holder
	return s.room.enter(c)
}

func (s *connections) forget(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.open[c]; !ok {
		return
	}
	c.timer.Stop()
	delete(s.open, c)
	s.room.leave(c)
}

// watch closes the connections that are no longer fit, at each change. It gets the channel of the
// next change before it checks them, and so misses none.
func (s *connections) watch(next func() <-chan struct{}, unfit ...func(*Conn) bool) {
	for {
		changed := next()
		for _, u := range unfit {
			s.closeIf(u)
		}
		select {
		case <-changed:
		case <-s.done:
			return
		}
	}
}

// closeIf closes in the background: one slow connection must not hold up the others.
func (s *connections) closeIf(unfit func(*Conn) bool) {
	for _, c := range s.all() {
		if unfit(c) {
			s.wg.Go(func() { s.end(c) })
		}
	}
}

// end closes a connection. A raft stream to a removed member stays open for another second, so that raft can tell the member of its
// removal. A fenced copy gets no such time, because raft still counts its answers.
func (s *connections) end(c *Conn) {
	if c.dialled && c.proto == protoRaft && c.verify() == nil && !s.admission.Fenced(c.peer) {
		wait := time.NewTimer(farewell)
		defer wait.Stop()
		select {
		case <-wait.C:
		case <-s.done:
		}
	}
	_ = c.Close()
}

const farewell = time.Second

func (s *connections) all() []*Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checks++
	conns := make([]*Conn, 0, len(s.open))
	for c := range s.open {
		conns = append(conns, c)
	}
	return conns
}

func unverified(c *Conn) bool { return (c.dialled || c.peer.ID != "") && c.verify() != nil }

// refused reports whether a connection must close because its caller has just been blocked, or has lost its identity rule. A caller
// that was already refused when it connected keeps the connection, so that its calls can be answered with the reason.
func (s *connections) refused(c *Conn) bool {
	refused := s.admission.Refused(c.peer)
	return !c.wasRefused.Swap(refused) && refused
}

func (s *connections) notMember(c *Conn) bool {
	return c.proto == protoRaft && !s.admission.IsMember(c.peer)
}

// endCallers closes all connections of callers, after a pause of this process.
func (s *connections) endCallers() {
	conns := s.all()
	for _, c := range conns {
		c.muted.Store(c.caller())
	}
	for _, c := range conns {
		if c.caller() {
			s.wg.Go(func() { s.end(c) })
		}
	}
}

// close closes all, and waits.
func (s *connections) close() {
	s.once.Do(func() { close(s.done) })
	for _, c := range s.all() {
		_ = c.Close()
	}
	s.wg.Wait()
}
