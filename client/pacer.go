package client

import (
	"slices"
	"sync"
	"time"
)

const (
	// slowHandshake is how long one may take before the client suspects that many others are dialling too.
	slowHandshake = 750 * time.Millisecond
	// overloadLasts is how long a slow handshake counts, unless a quick one follows.
	overloadLasts = time.Minute
	// patientWait replaces dialTimeout and probeAfter while handshakes are slow. It is a little below the default time of a try.
	patientWait = 4500 * time.Millisecond
	// crowdedNodes is more slow nodes than a cluster of five tolerates, so the client stops looking for a quick one.
	crowdedNodes = 3
)

// pacer makes a client patient while handshakes are slow. Otherwise a fleet's second attempts keep the nodes too busy to finish any.
// One slow node may just hang, so overload takes two. Refused connections and lost packets cost a node nothing, and don't count.
type pacer struct {
	mu     sync.Mutex
	used   bool      // a handshake has ended, or is slow
	slow   []string  // ip:port of the nodes whose handshakes were slow, up to crowdedNodes
	slowAt time.Time // when the last one became slow
}

// measure runs a handshake with a record, and returns its error.
func (p *pacer) measure(record string, handshake func() error) error {
	began := time.Now()
	slow := time.AfterFunc(slowHandshake, func() { p.noteSlow(record) })
	err := handshake()
	slow.Stop()

	p.mu.Lock()
	defer p.mu.Unlock()
	p.used = true
	if err == nil && time.Since(began) < headStart {
		p.slowAt = time.Time{}
	}
	return err
}

func (p *pacer) noteSlow(record string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.slowAt) >= overloadLasts {
		p.slow = nil
	}
	if len(p.slow) < crowdedNodes && !slices.Contains(p.slow, record) {
		p.slow = append(p.slow, record)
	}
	p.used, p.slowAt = true, time.Now()
}

func (p *pacer) slowNodes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.slowAt) >= overloadLasts {
		return 0
	}
	return len(p.slow)
}

func (p *pacer) isSlow() bool     { return p.slowNodes() > 0 }
func (p *pacer) overloaded() bool { return p.slowNodes() > 1 }

// isNew reports whether the client knows nothing about any node yet.
func (p *pacer) isNew() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.used
}

// dialWait is how long a call waits for a connection before it tries another address.
func (p *pacer) dialWait() time.Duration {
	if p.overloaded() {
		return patientWait
	}
	return dialTimeout
}

// probeWait is how long a probe may take. After a slow handshake, a late answer is no reason to pay for another one.
func (p *pacer) probeWait() time.Duration {
	if p.isSlow() {
		return patientWait
	}
	return probeAfter
}
