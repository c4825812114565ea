package lazyfs

import (
	"errors"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	blockSize = 4096
	// maxUnsynced is how many unsynced bytes a file may have before they count as synced.
	maxUnsynced = 64 << 20
)

// change is a write or, if cut is set, a truncation to off.
type change struct {
	off  int64
	data []byte
	cut  bool
}

// content is the undo log of one file. The backing file holds everything that was written; content holds what is needed
// to go back to the last sync. Its methods are safe for concurrent use.
type content struct {
	mu      sync.Mutex
	file    *os.File // open as long as something is not synced
	size    int64    // at the last sync
	old     map[int64][]byte
	doomed  map[int64]bool // blocks that a failed sync dropped
	changes []change       // since the last sync, in order
	passed  int            // how many earlier changes have left that list
	waiting int64          // bytes in changes
}

// begin starts the undo log, unless it has begun already. The caller holds mu.
func (c *content) begin(f *os.File) error {
	if c.file != nil {
		return nil
	}
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(fd), f.Name())
	info, err := file.Stat()
	if err != nil {
		return errors.Join(err, file.Close())
	}
	c.file, c.size = file, info.Size()
	c.old, c.doomed = map[int64][]byte{}, map[int64]bool{}
	return nil
}

// keep saves the blocks of a range in old before they change. A block beyond the synced size is saved as nil.
func (c *content) keep(from, to int64) error {
	for b := from / blockSize; b*blockSize < to; b++ {
		delete(c.doomed, b) // the page is written as a whole
		if _, kept := c.old[b]; kept {
			continue
		}
		if b*blockSize >= c.size {
			c.old[b] = nil
			continue
		}
		block := make([]byte, blockSize)
		if _, err := c.file.ReadAt(block, b*blockSize); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		c.old[b] = block
	}
	return nil
}

// write writes through f.
func (c *content) write(f *os.File, data []byte, off int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.begin(f); err != nil {
		return 0, err
	}
	if err := c.keep(off, off+int64(len(data))); err != nil {
		return 0, err
	}
	n, err := c.file.WriteAt(data, off)
	c.changes = append(c.changes, change{off: off, data: append([]byte(nil), data[:n]...)})
	if c.waiting += int64(n); c.waiting > maxUnsynced {
		c.commit(len(c.changes))
	}
	return n, err
}

// resize gives the file a size.
func (c *content) resize(f *os.File, size int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.begin(f); err != nil {
		return err
	}
	info, err := c.file.Stat()
	if err != nil {
		return err
	}
	if err := c.keep(size, info.Size()); err != nil {
		return err
	}
	c.changes = append(c.changes, change{off: size, cut: true})
	return c.file.Truncate(size)
}

// mark returns the number of changes so far, which a sync that begins now covers.
func (c *content) mark() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.passed + len(c.changes)
}

// synced makes the changes before the mark durable.
func (c *content) synced(mark int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if mark > c.passed {
		c.commit(mark - c.passed)
	}
}

// commit makes the first mark entries of changes durable. The caller holds mu.
func (c *content) commit(mark int) {
	before, after := c.changes[:mark], c.changes[mark:]
	for b, block := range c.old {
		switch {
		case c.doomed[b]:
		case touches(after, b):
			c.old[b] = applied(block, before, b)
		default:
			delete(c.old, b)
		}
	}
	for _, ch := range before {
		c.size = ch.size(c.size)
	}
	c.changes, c.waiting, c.passed = append([]change(nil), after...), 0, c.passed+mark
	for _, ch := range after {
		c.waiting += int64(len(ch.data))
	}
	if len(c.old) == 0 && len(c.changes) == 0 {
		c.close()
	}
}

func (c *content) close() {
	if c.file != nil {
		_ = c.file.Close()
	}
	c.passed += len(c.changes)
	c.file, c.old, c.doomed, c.changes, c.waiting = nil, nil, nil, nil, 0
}

// failed dooms all unsynced changes: after a failed sync the kernel marks their pages clean, so no later sync writes
// them.
func (c *content) failed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for b := range c.old {
		c.doomed[b] = true
	}
	c.passed += len(c.changes)
	c.changes, c.waiting = nil, 0
}

// size returns the file's size after the change.
func (ch change) size(before int64) int64 {
	if ch.cut {
		return ch.off
	}
	return max(before, ch.off+int64(len(ch.data)))
}

func touches(changes []change, b int64) bool {
	for _, ch := range changes {
		if ch.cut && ch.off < (b+1)*blockSize {
			return true
		}
		if !ch.cut && ch.off < (b+1)*blockSize && ch.off+int64(len(ch.data)) > b*blockSize {
			return true
		}
	}
	return false
}

// applied returns block number b as it is after the changes.
func applied(block []byte, changes []change, b int64) []byte {
	out := make([]byte, blockSize)
	copy(out, block)
	for _, ch := range changes {
		if !ch.cut {
			from, data := ch.off-b*blockSize, ch.data
			if from < 0 {
				data, from = data[min(-from, int64(len(data))):], 0
			}
			if from < blockSize {
				copy(out[from:], data)
			}
		} else if from := max(ch.off-b*blockSize, 0); from < blockSize {
			clear(out[from:])
		}
	}
	return out
}
