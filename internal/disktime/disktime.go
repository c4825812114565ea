// Package disktime measures a disk by its writes to the raft log. Leaders and followers measure in the same way, so their results
// can be compared. The package reads no clock.
package disktime

import (
	"slices"
	"time"
)

// Operators are told that a disk is slow if three writes of the last minute each took 250 ms, since any disk has one slow sync now
// and then. They are also told while its latest write takes 3 s.
const (
	SlowWrite    = 250 * time.Millisecond
	slowWrites   = 3
	slowWindow   = time.Minute
	StalledWrite = 3 * time.Second
)

// A disk's delay is the time that it spent in writes of over 50 ms, in the last 30 s. So twenty writes of 200 ms are a delay of 4 s,
// and a thousand writes of 20 ms are none. One write counts for at most 2 s, so that one pause of the process is no LongDelay.
const (
	minDelay    = 50 * time.Millisecond
	maxDelay    = 2 * time.Second
	delayWindow = 30 * time.Second
	LongDelay   = 3 * time.Second
)

// Times is what a node reports about its disk.
type Times struct {
	Latest time.Duration // of the last write, or of the one in progress if that is longer
	Slow   time.Duration // of the last slow write; 0 unless the disk is slow
	Delay  time.Duration
}

// History holds the recent writes of a disk that makes one at a time. It is not safe for concurrent use.
type History struct {
	began   time.Time // of the write in progress, or zero
	last    time.Duration
	delayed []write // the oldest first; at most slowWindow/minDelay
}

type write struct {
	ended time.Time
	took  time.Duration
}

// Begin records the start of a write.
func (h *History) Begin(now time.Time) { h.began = now }

// End records the end of a write, and how long it took.
func (h *History) End(now time.Time, took time.Duration) {
	h.began, h.last = time.Time{}, took
	recent := slices.IndexFunc(h.delayed, func(w write) bool { return now.Sub(w.ended) < slowWindow })
	if recent < 0 {
		recent = len(h.delayed)
	}
	h.delayed = h.delayed[recent:]
	if took > minDelay {
		h.delayed = append(h.delayed, write{now, took})
	}
}

// Times sums up the history.
func (h *History) Times(now time.Time) Times {
	times, slow := Times{Latest: h.last}, 0
	for _, w := range h.delayed {
		age := now.Sub(w.ended)
		if age < delayWindow {
			times.Delay += min(w.took, maxDelay)
		}
		if age < slowWindow && w.took >= SlowWrite {
			if slow++; slow >= slowWrites {
				times.Slow = w.took
			}
		}
	}
	if !h.began.IsZero() {
		times.Latest = max(h.last, now.Sub(h.began))
	}
	if times.Latest >= StalledWrite {
		times.Slow = times.Latest
	}
	return times
}
