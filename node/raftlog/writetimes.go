package raftlog

import (
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"
)

// A disk is slow while slowWrites writes of the last slowWindow each took slowWrite. Any disk has one slow sync now and then.
// It is also slow while its latest write takes stalledWrite.
const (
	slowWrite    = 250 * time.Millisecond
	slowWrites   = 3
	slowWindow   = time.Minute
	stalledWrite = 3 * time.Second
)

// WriteTimes says how long a disk takes to store entries, terms and votes.
type WriteTimes struct {
	Latest time.Duration // of the last write, or of the one in progress if that is longer
	Slow   time.Duration // of the last slow write; 0 unless the disk is slow
}

// Stalled reports whether the latest write took longer than a read may wait for its entry.
func (t WriteTimes) Stalled() bool { return t.Latest >= stalledWrite }

// WriteTimes does not wait for the disk.
func (l *Log) WriteTimes() WriteTimes { return l.timer.times() }

// StoreLog stores one entry durably.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries durably, and measures how long that takes.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	return l.timer.measure(func() error { return l.LogStore.StoreLogs(entries) })
}

// writeTimer measures writes, and warns of a slow disk once in each slowWindow. Raft makes one write at a time.
type writeTimer struct {
	log     *slog.Logger
	observe func(time.Duration)
	warning rate.Sometimes

	mu    sync.Mutex
	began time.Time // of the write in progress, or zero
	last  time.Duration
	slow  [slowWrites]timedWrite // the newest first
}

type timedWrite struct {
	ended time.Time
	took  time.Duration
}

func newWriteTimer(log *slog.Logger, observe func(time.Duration)) *writeTimer {
	return &writeTimer{log: log, observe: observe, warning: rate.Sometimes{Interval: slowWindow}}
}

func (w *writeTimer) measure(write func() error) error {
	began := time.Now()
	w.mu.Lock()
	w.began = began
	w.mu.Unlock()
	err := write()
	took := time.Since(began)
	w.observe(took)
	w.record(took)
	if took >= slowWrite && w.times().Slow > 0 {
		w.warning.Do(func() {
			w.log.Warn("writes to the raft log are slow; check whether the data disk is throttled or failing", "took", took.Round(time.Millisecond).String())
		})
	}
	return err
}

func (w *writeTimer) record(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began, w.last = time.Time{}, took
	if took >= slowWrite {
		copy(w.slow[1:], w.slow[:])
		w.slow[0] = timedWrite{time.Now(), took}
	}
}

func (w *writeTimer) times() WriteTimes {
	w.mu.Lock()
	defer w.mu.Unlock()
	times := WriteTimes{Latest: w.last}
	if !w.began.IsZero() {
		times.Latest = max(w.last, time.Since(w.began))
	}
	switch {
	case times.Stalled():
		times.Slow = times.Latest
	case time.Since(w.slow[slowWrites-1].ended) < slowWindow:
		times.Slow = w.slow[0].took
	}
	return times
}
