package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// slowHandshake is how long one may take before the client suspects that many others are dialling too.
	slowHandshake = 750 * time.Millisecond
	// overloadLasts is how long a slow handshake counts, unless a quick one follows.
	overloadLasts = time.Minute
	// patientDial replaces dialTimeout while the nodes are overloaded. It is a little below the default time of a try.
	patientDial = 4500 * time.Millisecond
	// The random pause between dials is then up to dialPause, doubled for each strike.
	dialPause, maxStrikes = time.Second, 5
)

var errPaced = errors.Join(unreachable{"handshakes with several nodes were slow: check their load"}, errNoHandshake)

// pacer slows a client's dials down while the nodes are overloaded. Otherwise a fleet's abandoned handshakes keep them too busy to
// finish any. One slow node may just hang, so it takes two. Refused connections and lost packets cost a node nothing, and don't
// count.
type pacer struct {
	mu       sync.Mutex
	used     bool      // a handshake has ended
	record   string    // ip:port of the last slow handshake
	slowAt   time.Time // when that ended
	strikes  int       // slow handshakes, each at another record than the one before
	nextDial time.Time
}

// note records how a handshake has ended.
func (p *pacer) note(record string, took time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used = true
	switch {
	case took >= slowHandshake || errors.Is(err, context.DeadlineExceeded):
		if time.Since(p.slowAt) >= overloadLasts {
			p.strikes = 0
		} else if record != p.record {
			p.strikes = min(p.strikes+1, maxStrikes)
		}
		p.record, p.slowAt = record, time.Now()
		p.nextDial = p.slowAt.Add(rand.N(dialPause << p.strikes))
	case err == nil && took < headStart:
		p.slowAt = time.Time{}
	}
}

// isNew reports whether the client knows nothing about any node yet.
func (p *pacer) isNew() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.used
}

func (p *pacer) overloaded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.strikes > 0 && time.Since(p.slowAt) < overloadLasts
}

// wait returns when a dial may begin. It fails if that takes longer than a dial would, so that the call can try an address to
// which the client is still connected.
func (p *pacer) wait(ctx context.Context) error {
	if !p.overloaded() {
		return nil
	}
	p.mu.Lock()
	pause := time.Until(p.nextDial)
	p.mu.Unlock()
	if !sleep.For(ctx, min(pause, dialTimeout)) || pause > dialTimeout {
		return errPaced
	}
	return nil
}
