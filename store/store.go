package store

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/broadcast"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store/storepb"
)

// storeFormat numbers what the tables, their keys and their rows mean at feature level 0. Each level adds one, so that a
// hexrd refuses the stores, snapshots and backups of levels that it does not support.
const storeFormat = 14

var (
	// ErrClosed: the store was closed.
	ErrClosed = errors.New("the store is closed")
	// ErrDiverged: this node's audit tree is not the leader's.
	ErrDiverged = errors.New("this node's state has diverged from the leader's")
)

// Config of a Store.
type Config struct {
	Dir    string        // made when it does not exist
	Keys   *seal.Keyring // of the cluster
	Logger *slog.Logger  // nil: no log
	// Failed, if not nil, is called at most once, when the database can't be written any more: the disk is full or broken.
	Failed func(error)
	// Damaged, if not nil, is called whenever a read or a compaction meets a bad block. Only that read or compaction fails, so the store
	// continues until Apply needs the block. It must not block, or call the store.
	Damaged func(table string, cause error)

	tables int64 // what tableSize is in a test with little data; 0: the same
}

// Store is the replicated state on disk. All methods are safe for concurrent use. State and Read never wait for Apply; reads of the
// audit wait while an entry is committed. A crash leaves the state after some earlier entry, and raft applies the rest again. A change
// of the members, the keys or raft's configuration is durable before State shows it.
type Store struct {
	cfg   Config
	codec codec
	log   *slog.Logger
	state atomic.Pointer[fsm.State] // after the last entry

	apply  sync.Mutex // orders what changes the state; db and auditLog stay while it is held
	cache  *cache     // of db
	failed error      // why nothing can change any more; set where db is nil
	reseal resealing  // of db

	mu         sync.RWMutex // readers hold it while they use db and auditLog; Restore and Close hold both
	db         *pebble.DB   // nil: closed
	auditLog   *auditLog
	background *background // of db

	applied, rowsAdded, changed broadcast.Signal
	watchers                    watchers
	closed                      chan struct{}
	broken                      broken
	badManifest                 atomic.Bool   // of db
	eraseFrom                   atomic.Uint64 // of db: Erase skips what entries before this one destroyed, because bad blocks kept it from that
}

// Open opens the store of the keyring's cluster; an empty directory gives an
// empty one. fsm.ErrWrongCluster, fsm.ErrUnknownFormat, fsm.ErrCorrupt.
func Open(c Config) (*Store, error) {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.tables == 0 {
		c.tables = tableSize
	}
	if err := durable.MakeDir(c.Dir); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	s := &Store{cfg: c, codec: newCodec(c.Keys), log: c.Logger, closed: make(chan struct{}), broken: broken{done: make(chan struct{})}}
	if err := s.load(); err != nil {
		return nil, err
	}
	return s, nil
}

// load opens the database, rebuilds the in-memory state from it, and installs both. The caller holds apply and mu, or
// has not shared the store yet.
func (s *Store) load() (err error) {
	if err := finishRestore(s.cfg.Dir); err != nil {
		return fmt.Errorf("replace the store: %w", err)
	}
	defer func() { err = damaged(err) }()
	s.background = s.newBackground()
	db, err := openPebble(filepath.Join(s.cfg.Dir, dbDir), s.cfg.tables, s.log, s.background)
	if err != nil {
		return err
	}
	r := reader{db, s.codec}
	st, header, err := loadState(r)
	if err != nil {
		return errors.Join(err, db.Close())
	}
	auditLog, err := rebuildAuditLog(r, st.RemovedRows, st.Size, header.GetRange())
	if err != nil {
		return errors.Join(err, db.Close())
	}
	requests, err := loadRequestFilter(r)
	if err != nil {
		return errors.Join(err, db.Close())
	}
	s.db, s.auditLog, s.cache, s.reseal = db, auditLog, newCache(requests), resealing{}
	s.badManifest.Store(false)
	s.eraseFrom.Store(0)
	s.state.Store(st)
	return nil
}

// loadState checks whose store this is, and reads what is kept in memory.
func loadState(r reader) (*fsm.State, *storepb.Header, error) {
	id := r.codec.keys.ClusterID()
	var header storepb.Header
	found, err := r.get(tableHeader, nil, &header)
	switch {
	case err != nil:
		return nil, nil, err
	case found && (header.GetFormat() < storeFormat || header.GetFormat() > newestFormat()):
		return nil, nil, otherFormat(header.GetFormat())
	case found && string(header.GetClusterId()) != string(id[:]):
		return nil, nil, fmt.Errorf("store: %w", fsm.ErrWrongCluster)
	}
	var st *fsm.State
	err = r.withRows(func(rows fsm.Rows) error {
		st = fsm.Load(rows, id)
		return nil
	})
	return st, &header, err
}

// State after the last entry. It never changes.
func (s *Store) State() *fsm.State { return s.state.Load() }

// rows returns a reader of the open database, which Restore and Close leave open until done is called. If the store is closed, the
// reader returns ErrClosed.
func (s *Store) rows() (r reader, done func()) {
	s.mu.RLock()
	r.codec = s.codec
	if s.db != nil {
		r.db = s.db
	}
	return r, s.mu.RUnlock
}

// Read calls fn with a consistent view of the rows after some entry. The view may be ahead of State. If a row can't be read, Read
// returns that error in place of fn's result.
func (s *Store) Read(fn func(fsm.Rows) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	it, err := s.db.NewIter(nil)
	if err != nil {
		return scanned(err)
	}
	defer func() { _ = it.Close() }()
	return reader{view{it}, s.codec}.withRows(fn)
}

// Close flushes and closes. Reads that are under way finish first.
func (s *Store) Close() error {
	s.apply.Lock()
	defer s.apply.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db == nil {
		return nil
	}
	close(s.closed)
	if s.failed == nil {
		if err := s.flush(); err != nil {
			s.log.Warn("could not flush the store before closing; the raft log will be replayed at the next start", "error", err)
		}
	}
	err := s.db.Close()
	s.db, s.failed = nil, cmp.Or(s.failed, ErrClosed)
	if s.broken.isSet() {
		return nil // its error is known
	}
	return err
}
