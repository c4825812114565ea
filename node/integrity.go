package node

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/store"
)

const (
	// maxNamedFiles bounds a status. The log names all damaged files.
	maxNamedFiles = 10
	// failingAfter is how many snapshots must fail in a row before the node reports it. Raft retries every 30 to 60 s.
	failingAfter = 3
)

// Integrity is what a node has learned about its own files since it started.
type Integrity struct {
	// Damaged names up to ten files in which a scrub, a read, a compaction, a backup or a snapshot found damage. A file stays here
	// until a whole scrub has passed without finding it, and the live MANIFEST until a backup or a snapshot has copied it.
	Damaged []string
	// Scrubbed is when the last complete scrub began, or zero if there was none.
	Scrubbed time.Time
	// SnapshotsFailing means that the last three snapshots of the store failed, so the raft log keeps growing.
	SnapshotsFailing bool
	// CannotSendSnapshot means that a backup or an outgoing snapshot met unreadable rows in the store's own tables. It lasts
	// until a scrub is clean, and the node makes no backups meanwhile.
	CannotSendSnapshot bool
}

// Integrity reads no file.
func (n *Node) Integrity() Integrity {
	i := n.findings.report()
	i.SnapshotsFailing = n.snapshots.failures.Load() >= failingAfter
	if n.store.ManifestIsDamaged() && !slices.Contains(i.Damaged, store.Manifest) {
		i.Damaged = slices.Insert(i.Damaged, 0, store.Manifest)
	}
	i.Damaged = i.Damaged[:min(len(i.Damaged), maxNamedFiles)]
	return i
}

// findings remembers which of this node's files are damaged. Safe for concurrent use.
type findings struct {
	log *slog.Logger
	// refusedSnapshotIn is the last term in which unreadable rows kept this node from sending a snapshot.
	refusedSnapshotIn atomic.Uint64

	mu         sync.Mutex
	lastSeen   map[string]time.Time // by file
	scrubbed   time.Time
	unreadable bool // see Integrity.CannotSendSnapshot
}

func newFindings(log *slog.Logger) *findings {
	return &findings{log: log, lastSeen: map[string]time.Time{}}
}

// add records a damaged file, and logs it if it is new.
func (f *findings) add(file string, cause error) {
	f.mu.Lock()
	_, known := f.lastSeen[file]
	f.lastSeen[file] = time.Now()
	f.mu.Unlock()
	if !known {
		f.log.Error("this node has a damaged file, and exits if a log entry needs it; replace this node's disk before any other: "+seeDamagedNode, "file", file, "error", cause)
	}
}

// scrubEnded records a complete scrub, and forgets the files that nobody has found damaged since it began.
func (f *findings) scrubEnded(began time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.scrubbed = began
	maps.DeleteFunc(f.lastSeen, func(_ string, seen time.Time) bool { return seen.Before(began) })
	f.unreadable = f.unreadable && len(f.lastSeen) > 0
}

func (f *findings) noteUnreadable() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unreadable = true
}

func (f *findings) hasUnreadableRows() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.unreadable
}

func (f *findings) report() Integrity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return Integrity{Damaged: slices.Sorted(maps.Keys(f.lastSeen)), Scrubbed: f.scrubbed, CannotSendSnapshot: f.unreadable}
}
