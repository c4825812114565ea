package api

import (
	"context"
	"time"

	"github.com/hexrdev/hexrd/internal/refusal"
)

const (
	// recheckInterval bounds how long a silent stream outlives its caller's identity.
	recheckInterval = 2 * time.Second
	// eventTimeout is how long a client may take to read an event.
	eventTimeout = 10 * time.Second
	// maxLeaderless is the number of rechecks without a leader after which a node ends its streams. Its state may be stale by
	// then, and another node may have the quorum.
	maxLeaderless = 2
)

// streamWait is where streams wait for news. It ends them with their caller's SVID, when the node stops,
// or when it has lost the other nodes.
type streamWait struct {
	replica    *replica
	expired    *time.Timer
	recheck    *time.Ticker
	leaderless int // rechecks in a row
	stopping   <-chan struct{}
}

func newStreamWait(r *replica, c *call, stopping <-chan struct{}) *streamWait {
	return &streamWait{replica: r, expired: time.NewTimer(time.Until(c.peer.NotAfter)), recheck: time.NewTicker(recheckInterval), stopping: stopping}
}

func (w *streamWait) stop() {
	w.expired.Stop()
	w.recheck.Stop()
}

// next waits until there is news, the cluster's state has changed, or recheckInterval has passed
// (rechecked). An error ends the stream.
func (w *streamWait) next(ctx context.Context, news, changed <-chan struct{}) (rechecked bool, err error) {
	select {
	case <-news:
		return false, nil
	case <-changed:
		return false, nil
	case <-w.recheck.C:
		if ok, _ := w.replica.Healthy(); ok {
			w.leaderless = 0
		} else if w.leaderless++; w.leaderless >= maxLeaderless {
			return false, refusal.NoLeader
		}
		return true, nil
	case <-w.expired.C:
		return false, errExpired
	case <-w.stopping:
		return false, refusal.Stopping
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// withTimeout bounds how long send may wait for a client that doesn't read. The error ends the
// stream, which also ends the send.
func withTimeout[M any](send func(M) error) func(M) error {
	sent := make(chan error, 1)
	return func(m M) error {
		go func() { sent <- send(m) }()
		timeout := time.NewTimer(eventTimeout)
		defer timeout.Stop()
		select {
		case err := <-sent:
			if err != nil { // the client is gone
				return context.Canceled
			}
			return nil
		case <-timeout.C:
			return errSlowConsumer
		}
	}
}
