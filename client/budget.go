package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// longestRest bounds the random pause after a short attempt fails at crowded nodes. The long attempt notices their recovery.
	longestRest = 30 * time.Second
	// maxRedialPause is the average pause between the attempts of a client whose addresses all fail.
	maxRedialPause = 1300 * time.Millisecond
	// failureLasts is how long an address may wait while others that keep failing prolong the pause.
	failureLasts = 4 * time.Second
)

var errNoTurn = errors.New("earlier attempts to connect have not finished: check the nodes' load and the firewall")

// budget limits a client's attempts to connect, across addresses and protocols. Without it, a fleet's handshakes keep the nodes too
// busy to finish any.
//
// Two attempts may be under way. One is long, so that a slow node can finish it. The other is short, so that a hung node cannot keep
// the client from a healthy one. Addresses that have just failed also share a pause, which grows with each failure.
type budget struct {
	pacer       *pacer
	longLimit   time.Duration
	long, short chan struct{} // full while that attempt is under way

	mu       sync.Mutex
	last     map[string]failedDial // by address, since the last connection
	failures int
	redialAt time.Time
}

type failedDial struct {
	err error
	at  time.Time
}

func newBudget(p *pacer, longLimit time.Duration) *budget {
	return &budget{pacer: p, longLimit: longLimit, long: make(chan struct{}, 1), short: make(chan struct{}, 1), last: map[string]failedDial{}}
}

// take waits for a turn at addr, which the caller must end. The turn's context expires when its time is over.
func (b *budget) take(ctx context.Context, addr string) (turn context.Context, end func(), _ error) {
	slot, err := b.awaitSlot(ctx)
	if err != nil {
		return nil, nil, err
	}
	limit := b.longLimit
	if slot == b.short {
		limit = b.shortLimit(addr)
	}
	turn, cancel := context.WithTimeout(ctx, limit)
	return turn, func() {
		cancel()
		if slot == b.short && b.lastError(addr) != nil && b.pacer.slowNodes() >= crowdedNodes {
			time.AfterFunc(rand.N(longestRest), func() { <-slot })
		} else {
			<-slot
		}
	}, nil
}

// shortLimit gives a slow node more time at its second attempt, since the long one may be stuck at a lost machine.
func (b *budget) shortLimit(addr string) time.Duration {
	if errors.Is(b.lastError(addr), errNoHandshake) {
		return patientWait
	}
	return b.pacer.dialWait()
}

// awaitSlot prefers the long one.
func (b *budget) awaitSlot(ctx context.Context) (chan struct{}, error) {
	select {
	case b.long <- struct{}{}:
		return b.long, nil
	default:
	}
	select {
	case b.long <- struct{}{}:
		return b.long, nil
	case b.short <- struct{}{}:
		return b.short, nil
	case <-time.After(b.pacer.dialWait()):
	case <-ctx.Done():
	}
	return nil, errNoTurn
}

// paused returns an address's last error if it is too early for another attempt.
func (b *budget) paused(addr string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if last := b.last[addr]; time.Since(last.at) < failureLasts && time.Now().Before(b.redialAt) {
		return last.err
	}
	return nil
}

func (b *budget) lastError(addr string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last[addr].err
}

// failed starts a pause. The time that the attempt took counts towards it.
func (b *budget) failed(addr string, took time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last[addr] = failedDial{err, time.Now()}
	b.redialAt = time.Now().Add(max(firstPause, backoffAfter(b.failures, maxRedialPause)-took))
	b.failures++
}

func (b *budget) connected() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.last)
	b.failures = 0
}
