package vitals

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/hexrdev/hexrd/internal/disktime"
)

// backlogLasts is how long a node reports a backlog after it last had one.
const backlogLasts = time.Minute

// Backlog remembers when a node last had more calls than it could serve.
type Backlog struct {
	log    *slog.Logger
	logged rate.Sometimes            // lets one line a minute into the log
	last   atomic.Pointer[time.Time] // of Warn; nil: never
}

// Warn records that a call was shed, was dropped or waited too long.
func (b *Backlog) Warn() {
	now := time.Now()
	b.last.Store(&now)
	b.logged.Do(func() {
		b.log.Warn("this node has a backlog, so calls wait or fail; if the nodes are short of CPU, add some or reduce the load")
	})
}

// Warns reports whether that happened in the last minute.
func (b *Backlog) Warns() bool {
	last := b.last.Load()
	return last != nil && time.Since(*last) < backlogLasts
}

// CPU adds up the long waits for a processor as a disk's delay adds up its slow writes, so that the two can be compared.
type CPU struct {
	mu    sync.Mutex
	waits disktime.History
}

// Waited records a long wait that has just ended.
func (c *CPU) Waited(took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waits.End(time.Now(), took)
}

func (c *CPU) delay() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waits.Times(time.Now()).Delay
}
