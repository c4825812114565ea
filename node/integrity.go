package node

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/store"
)

const (
	// maxNamedFiles bounds a status. The log names all damaged files.
	maxNamedFiles = 10
	// failingAfter is how many snapshots must fail in a row before the node reports it. Raft retries every 30 to 60 s.
	failingAfter = 3
)

// describeFiles writes into a report what the node has learned about its files. It reads none of them.
func (n *Node) describeFiles(r *vitals.Report) {
	n.findings.describe(r)
	r.SnapshotsFailing = n.snapshots.failures.Load() >= failingAfter
	if n.store.ManifestIsDamaged() && !slices.Contains(r.DamagedFiles, store.Manifest) {
		r.DamagedFiles = slices.Insert(r.DamagedFiles, 0, store.Manifest)
	}
	r.DamagedFiles = r.DamagedFiles[:min(len(r.DamagedFiles), maxNamedFiles)]
}

// findings remembers which of this node's files are damaged. Safe for concurrent use.
type findings struct {
	log *slog.Logger
	// refusedSnapshotIn is the last term in which unreadable rows kept this node from sending a snapshot.
	refusedSnapshotIn atomic.Uint64

	mu         sync.Mutex
	lastSeen   map[string]time.Time // by file
	scrubbed   int64                // when the last complete scrub began, in Unix nanoseconds; 0: there was none
	unreadable bool                 // a backup or an outgoing snapshot met unreadable rows, and no scrub was clean since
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
	f.scrubbed = began.UnixNano()
	maps.DeleteFunc(f.lastSeen, func(_ string, seen time.Time) bool { return seen.Before(began) })
	f.unreadable = f.unreadable && len(f.lastSeen) > 0
}

func (f *findings) noteUnreadable() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unreadable = true
}

func (f *findings) describe(r *vitals.Report) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r.DamagedFiles = slices.Sorted(maps.Keys(f.lastSeen))
	r.ScrubbedAt = f.scrubbed
	r.CannotSendSnapshot = f.unreadable
}
