// Package logqueue keeps a long-running process independent of whoever reads its log. That reader may be slow, hang or exit.
package logqueue

import (
	"bytes"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxLines may wait for the reader. One more drops the oldest, because the last lines say why a process exits.
	maxLines = 1024
	// waitPerSecond is how long writers may wait for their lines in each second. It is far below Raft's timeouts.
	waitPerSecond = 50 * time.Millisecond
	// flushTimeout is how long Flush and Close wait for the reader.
	flushTimeout = 3 * time.Second
)

// Queue is a writer that passes lines on in order, from its own goroutine. Each Write counts as one line.
//
// While the reader keeps up, Write returns only after its line was written, so a panic or SIGKILL loses nothing. Once the
// reader is behind, Write returns at once. It is safe for concurrent use.
type Queue struct {
	log     io.Writer
	report  func(dropped uint64) error
	dropped atomic.Uint64
	stopped chan struct{}
	beside  *Queue // of standard output; nil: it has no queue of its own

	mu         sync.Mutex
	wake       *sync.Cond // signals a new line, or Close
	lines      []line
	newest     chan struct{} // the done channel of the last line that was added
	unreported uint64        // lines that were dropped before lines[0]
	closed     bool
	second     time.Time     // when the current second began
	waited     time.Duration // by writers, in that second
}

type line struct {
	text []byte
	done chan struct{} // closed once the write has returned
}

// New starts a queue that writes to log. Where lines are missing, it calls report with their number before it writes the
// next one. report must not write to this queue. If it fails, the number is included in the next report.
func New(log io.Writer, report func(dropped uint64) error) *Queue {
	q := &Queue{log: log, report: report, stopped: make(chan struct{}), newest: make(chan struct{})}
	q.wake = sync.NewCond(&q.mu)
	close(q.newest)
	go q.run()
	return q
}

// Beside returns the queue for standard output, so that neither reader can hold up the other. If both lead to the same file, pipe or
// terminal, that is q itself, which keeps the lines whole and in order. Closing q closes both. Call it at most once, before Close.
func (q *Queue) Beside(out io.Writer, report func(dropped uint64) error) *Queue {
	if sameDestination(q.log, out) {
		return q
	}
	q.beside = New(out, report)
	return q.beside
}

func sameDestination(a, b io.Writer) bool { return a == b || os.SameFile(stat(a), stat(b)) }

// stat returns nil unless w is an open file.
func stat(w io.Writer) (info os.FileInfo) {
	if f, ok := w.(*os.File); ok {
		info, _ = f.Stat()
	}
	return info
}

// Write adds a line. It never fails.
func (q *Queue) Write(text []byte) (int, error) {
	l := line{text: bytes.Clone(text), done: make(chan struct{})}
	if patience := q.add(l); patience > 0 {
		began := time.Now()
		await(l.done, patience)
		q.charge(time.Since(began))
	}
	return len(text), nil
}

// add queues a line, and returns how long its writer may wait for it.
func (q *Queue) add(l line) (patience time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) == maxLines {
		q.pop()
		q.unreported++
		q.dropped.Add(1)
	}
	previous := q.newest
	q.lines, q.newest = append(q.lines, l), l.done
	q.wake.Signal()
	if time.Since(q.second) >= time.Second {
		q.second, q.waited = time.Now(), 0
	}
	select {
	case <-previous:
		return waitPerSecond - q.waited
	default: // the reader is behind
		return 0
	}
}

func (q *Queue) charge(waited time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waited += waited
}

// pop removes the oldest line. It requires q.mu.
func (q *Queue) pop() line {
	oldest := q.lines[0]
	q.lines[0] = line{}
	q.lines = q.lines[1:]
	return oldest
}

func (q *Queue) run() {
	defer close(q.stopped)
	var missing uint64
	for {
		l, droppedBefore, open := q.next()
		if !open {
			return
		}
		missing += droppedBefore
		if missing > 0 && q.report(missing) == nil {
			missing = 0
		}
		if _, err := q.log.Write(l.text); err != nil { // the reader has exited, or the log's disk is full
			missing++
			q.dropped.Add(1)
		}
		close(l.done)
	}
}

// next waits for a line. open is false once the queue is closed and empty.
func (q *Queue) next() (_ line, droppedBefore uint64, open bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) == 0 {
		if q.closed {
			return line{}, 0, false
		}
		q.wake.Wait()
	}
	droppedBefore, q.unreported = q.unreported, 0
	return q.pop(), droppedBefore, true
}

// Dropped returns how many lines did not fit into the queue, or could not be written.
func (q *Queue) Dropped() uint64 { return q.dropped.Load() }

// Flush waits until the lines added so far are written, but at most a few seconds.
func (q *Queue) Flush() {
	q.mu.Lock()
	newest := q.newest
	q.mu.Unlock()
	await(newest, flushTimeout)
}

// Close is Flush that also stops the goroutine. Call it just before the process exits: a write can't be interrupted, so
// the goroutine outlives Close if the reader hangs. Later lines may be lost.
func (q *Queue) Close() { q.closeBy(time.Now().Add(flushTimeout)) }

func (q *Queue) closeBy(deadline time.Time) {
	if q.beside != nil {
		q.beside.closeBy(deadline) // first, since it may report to q
	}
	q.mu.Lock()
	q.closed = true
	q.wake.Signal()
	q.mu.Unlock()
	await(q.stopped, time.Until(deadline))
}

func await(done <-chan struct{}, timeout time.Duration) {
	select {
	case <-done:
	case <-time.After(timeout):
	}
}
