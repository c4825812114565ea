package cluster

import (
	"io"
	"runtime"
	"sync"
	"time"
)

// sheddingReadEvery lets several refused calls share the system calls of one read and one write. It is well below the second of
// silence after which clients suspect a node.
const sheddingReadEvery = 300 * time.Millisecond

// Load tells a Listener when its callers must give way to raft. Its functions must not block. If they are nil, callers never do.
type Load struct {
	// ShortOfCPU reports whether goroutines wait long for a processor.
	ShortOfCPU func() bool
	// Sheds reports whether the node refuses calls because it is overloaded.
	Sheds func() bool
}

func (l Load) isShortOfCPU() bool { return l.ShortOfCPU != nil && l.ShortOfCPU() }
func (l Load) sheds() bool        { return l.Sheds != nil && l.Sheds() }

// brake slows down the reads from all callers of a node that is short of CPU. Go has no priorities, so a heartbeat waits behind every
// call that was read before it. What the node has not read yet waits in the kernel, and costs no CPU.
type brake struct {
	load Load
	turn sync.Mutex
}

// connBrake applies a brake to one connection. Only its reader uses it.
type connBrake struct {
	*brake
	drainedAt time.Time // when the last read left nothing in the kernel; zero if it left something, or if the node had enough CPU
}

// read lets one connection at a time continue with its data, and only after it has waited in the scheduler's queue. So callers add to
// that queue only as quickly as it moves.
func (b *connBrake) read(from io.Reader, into []byte) (int, error) {
	if !b.drainedAt.IsZero() && b.load.sheds() {
		time.Sleep(sheddingReadEvery - time.Since(b.drainedAt))
	}
	b.drainedAt = time.Time{}
	n, err := from.Read(into)
	if n == 0 || !b.load.isShortOfCPU() {
		return n, err
	}
	if n < len(into) {
		b.drainedAt = time.Now()
	}
	b.turn.Lock()
	defer b.turn.Unlock()
	runtime.Gosched()
	return n, err
}
