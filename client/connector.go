package client

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// attemptLimit is how long a lookup may take, and then the first attempt to connect. A connection waits as long for a dial to take it.
const attemptLimit = 20 * time.Second

// connector makes the connections to a host, and does not take a slow node for a dead one. A dial soon stops waiting, so that its call
// can try another address, but its attempt continues. Later dials each make a second attempt beside it, and take whichever connects.
type connector struct {
	host      *host
	room      chan struct{} // holds one for each attempt, also during its lookup, which needs no turn in the budget
	connected chan net.Conn
	waiting   atomic.Int32 // dials
	running   sync.WaitGroup

	mu     sync.Mutex
	wanted context.Context // of the attempts under way; nil after abandon
	cancel context.CancelFunc
	closed bool
}

func newConnector(h *host) *connector {
	return &connector{host: h, room: make(chan struct{}, 2), connected: make(chan net.Conn)}
}

func (k *connector) dial(ctx context.Context) (net.Conn, error) {
	select {
	case conn := <-k.connected:
		k.abandon()
		return conn, nil
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, k.host.pacer.dialWait())
	defer cancel()
	k.waiting.Add(1)
	defer k.waiting.Add(-1)
	room, failed := k.room, make(chan error, 1)
	for {
		select {
		case room <- struct{}{}:
			room = nil
			k.begin(failed)
		case conn := <-k.connected:
			k.abandon()
			return conn, nil
		case err := <-failed:
			return nil, err
		case <-ctx.Done():
			return nil, k.host.whyLate()
		}
	}
}

// begin starts an attempt for which its caller has taken room.
func (k *connector) begin(failed chan<- error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		failed <- errClosed
		return
	}
	if k.wanted == nil {
		k.wanted, k.cancel = context.WithCancel(k.host.client.ctx)
	}
	ctx := k.wanted
	k.running.Go(func() {
		defer func() { <-k.room }()
		if err := k.attempt(ctx); err != nil {
			failed <- err
		}
	})
}

// attempt makes a connection, and offers it to any dial.
func (k *connector) attempt(ctx context.Context) error {
	conn, err := k.host.client.untilRenewal(k.host.dial)(ctx)
	if err != nil {
		return err
	}
	k.host.client.members.returnTo(k.host.addr)
	select {
	case k.connected <- conn:
		return nil
	case <-time.After(attemptLimit):
	case <-ctx.Done():
	}
	return conn.Close()
}

// abandon ends the attempts under way. It does not wait for that.
func (k *connector) abandon() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.wanted != nil {
		k.cancel()
		k.wanted = nil
	}
}

// close ends the attempts, and waits for them.
func (k *connector) close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	k.abandon()
	k.running.Wait()
}
