package client

import (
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
)

// pacer makes a client patient while handshakes are slow. Otherwise a fleet's second attempts keep the nodes too busy to finish any.
// One slow node may just hang, so overload takes two. Refused connections and lost packets cost a node nothing, and don't count.
type pacer struct {
	mu      sync.Mutex
	used    bool      // a handshake has ended, or is slow
	record  string    // ip:port of the last slow handshake
	slowAt  time.Time // when that became slow
	several bool      // more than one record has been slow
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
	if !p.isSlowLocked() {
		p.several = false
	} else if record != p.record {
		p.several = true
	}
	p.used, p.record, p.slowAt = true, record, time.Now()
}

// isSlow reports whether a recent handshake was slow.
func (p *pacer) isSlow() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isSlowLocked()
}

func (p *pacer) isSlowLocked() bool { return time.Since(p.slowAt) < overloadLasts }

// isNew reports whether the client knows nothing about any node yet.
func (p *pacer) isNew() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.used
}

func (p *pacer) overloaded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.several && p.isSlowLocked()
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
