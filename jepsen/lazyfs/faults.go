package lazyfs

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/hexrdev/hexrd/internal/broadcast"
)

// Faults of a disk; the zero value has none.
type Faults struct {
	Delay     time.Duration // of every write and sync
	SyncDelay time.Duration // of every sync, on top of Delay
	// QuickSyncs is the share of the syncs that escape SyncDelay, 0 to 1.
	QuickSyncs float64
	// HungReads is a suffix of file names. Reads of those files wait until the faults change, unless the kernel has cached the data.
	HungReads string
	// The shares of the writes, syncs and reads that fail, 0 to 1.
	WriteErrors, SyncErrors, ReadErrors float64
	Errno                               syscall.Errno // that they fail with; 0: EIO
	// Full makes the disk take only Room further bytes; existing bytes can still be overwritten. With Hidden,
	// statfs goes on showing free space, as it does under a quota.
	Full   bool
	Room   int64
	Hidden bool
}

// Validate says what is wrong.
func (f Faults) Validate() error {
	for _, share := range []float64{f.WriteErrors, f.SyncErrors, f.ReadErrors, f.QuickSyncs} {
		if !(share >= 0 && share <= 1) {
			return fmt.Errorf("lazyfs: a share of %v: use 0 to 1", share)
		}
	}
	if f.SyncDelay < 0 {
		return fmt.Errorf("lazyfs: a delay of %s for syncs: use 0 or more", f.SyncDelay)
	}
	if f.Delay < 0 || f.Room < 0 {
		return fmt.Errorf("lazyfs: a delay of %s, and room for %d bytes: use 0 or more", f.Delay, f.Room)
	}
	return nil
}

// gate applies the faults to every call that can fail. Its methods are safe for concurrent use.
type gate struct {
	mu      sync.Mutex
	faults  Faults
	room    int64
	chance  *rand.Rand
	changed broadcast.Signal // of the faults
}

func newGate(seed uint64) *gate {
	return &gate{chance: rand.New(rand.NewPCG(seed, 1))}
}

// set replaces the faults, and releases the calls that the old ones delay.
func (g *gate) set(f Faults) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.faults, g.room = f, f.Room
	g.changed.Fire()
}

func (g *gate) now() (Faults, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.faults, g.changed.Next()
}

// fails decides at random whether a call fails. share picks the failure rate for its kind.
func (g *gate) fails(share func(Faults) float64) syscall.Errno {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p := share(g.faults); p == 0 || g.chance.Float64() >= p {
		return 0
	}
	if g.faults.Errno != 0 {
		return g.faults.Errno
	}
	return syscall.EIO
}

func writes(f Faults) float64 { return f.WriteErrors }
func syncs(f Faults) float64  { return f.SyncErrors }
func reads(f Faults) float64  { return f.ReadErrors }

// take uses up n bytes of room, or returns ENOSPC. A new name takes 0 bytes, but fails if there is no room at all.
func (g *gate) take(n int64) syscall.Errno {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.faults.Full {
		return 0
	}
	if g.room < max(n, 1) {
		return syscall.ENOSPC
	}
	g.room -= n
	return 0
}

// give frees n bytes of room.
func (g *gate) give(n int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.room += n
}

// free returns the free space that statfs shows, or false if it should show that of the backing directory.
func (g *gate) free() (int64, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.room, g.faults.Full && !g.faults.Hidden
}

// lookInterval is how often a delayed call checks whether its caller is being killed.
const lookInterval = 20 * time.Millisecond

func writeDelay(f Faults) time.Duration { return f.Delay }

// syncDelay decides at random whether one sync gets SyncDelay.
func (g *gate) syncDelay(f Faults) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if f.QuickSyncs > 0 && g.chance.Float64() < f.QuickSyncs {
		return f.Delay
	}
	return f.Delay + f.SyncDelay
}

func readDelay(file string) func(Faults) time.Duration {
	return func(f Faults) time.Duration {
		if f.HungReads != "" && strings.HasSuffix(file, f.HungReads) {
			return math.MaxInt64
		}
		return 0
	}
}

// wait delays a call. It returns EINTR if the caller is being killed, so that the kill does not wait for the delay. It
// ignores other signals, as real disk I/O does: the Go runtime sends them all the time.
func (g *gate) wait(ctx context.Context, delay func(Faults) time.Duration) syscall.Errno {
	f, changed := g.now()
	length := delay(f)
	if length == 0 {
		return 0
	}
	over := time.NewTimer(length)
	defer over.Stop()
	look := time.NewTicker(lookInterval)
	defer look.Stop()
	for {
		select {
		case <-over.C:
			return 0
		case <-changed:
			return 0
		case <-look.C:
			if c, ok := fuse.FromContext(ctx); ok && dying(c.Pid) {
				return syscall.EINTR
			}
		}
	}
}

// dying reports whether SIGKILL is pending for a thread.
func dying(tid uint32) bool {
	data, err := os.ReadFile("/proc/" + strconv.FormatUint(uint64(tid), 10) + "/status")
	if err != nil {
		return true // it is gone
	}
	for line := range strings.Lines(string(data)) {
		if mask, ok := strings.CutPrefix(line, "SigPnd:"); ok {
			pending, err := strconv.ParseUint(strings.TrimSpace(mask), 16, 64)
			return err == nil && pending&(1<<(syscall.SIGKILL-1)) != 0
		}
	}
	return false
}
