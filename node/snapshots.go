package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/seal"
)

const (
	snapshotFormat = 1
	snapshotsKept  = 2
	metaFile       = "meta"
	contentDir     = "checkpoint"
	partSuffix     = ".part"
)

// snapshotID matches the name of a whole snapshot. Others are parts, or somebody else's, such as .DS_Store.
var snapshotID = regexp.MustCompile(`^\d{20}-\d{20}-\d+$`)

// snapshots keeps checkpoints of the store, each with its raft.SnapshotMeta (raft.SnapshotStore). A checkpoint
// is made of hard links. It is packed into a stream while it is sent, and unpacked while it is received.
type snapshots struct {
	dir         string
	keys        *seal.Keyring
	installKeys func([]byte) error
	exportKeys  func() ([]byte, error)
	verify      func(id string) error // is called before a snapshot is sent
	log         *slog.Logger
	made        atomic.Uint64
	took        atomic.Int64  // nanoseconds for the last one
	failures    atomic.Uint64 // snapshots of this node's store that have failed since the last good one

	mu       sync.Mutex
	readers  map[string]int // of each snapshot
	lastTime int64          // in the name of the last snapshot, milliseconds
	keysOf   map[string]SnapshotKey
}

func openSnapshots(dir string, c Config) (*snapshots, error) {
	s := &snapshots{dir: dir, keys: c.Keys, installKeys: c.InstallKeys, exportKeys: c.ExportKeys, log: c.Logger, readers: map[string]int{}}
	if err := durable.MakeDir(dir); err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	for _, e := range entries { // those that a crash cut off
		if strings.HasSuffix(e.Name(), partSuffix) {
			if err := durable.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
				return nil, fmt.Errorf("open snapshots: %w", err)
			}
		}
	}
	return s, nil
}

// Create begins a snapshot. It appears in List when its sink is closed.
func (s *snapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	s.mu.Lock()
	s.lastTime = max(s.lastTime+1, time.Now().UnixMilli()) // unique, also within a millisecond
	id := fmt.Sprintf("%020d-%020d-%d", index, term, s.lastTime)
	s.mu.Unlock()
	meta := raft.SnapshotMeta{
		Version: version, ID: id, Index: index, Term: term, Configuration: conf, ConfigurationIndex: confIndex,
	}
	k := &sink{s: s, meta: meta, dir: filepath.Join(s.dir, id+partSuffix), began: time.Now()}
	if err := os.Mkdir(k.dir, 0o700); err != nil {
		return nil, s.failed(fmt.Errorf("create snapshot: %w", err))
	}
	return k, nil
}

// failed counts and logs a snapshot that this node could not take. Raft's own log line lacks the error.
func (s *snapshots) failed(err error) error {
	s.log.Warn("could not take a snapshot; will retry", "failures", s.failures.Add(1), "error", err)
	return err
}

// List returns the snapshots, the newest first. It leaves out an older one that can't be read, since the newest has all of it.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	ids, err := snapshotIDs(s.dir)
	if err != nil {
		return nil, err
	}
	var metas []*raft.SnapshotMeta
	for i, id := range ids {
		if m, err := s.meta(id); err == nil {
			metas = append(metas, m)
		} else if i == 0 {
			return nil, fmt.Errorf("snapshot %s: %w", id, err)
		}
	}
	return metas, nil
}

// snapshotIDs names the snapshots in a directory, the newest first. Their names sort by index and term.
func snapshotIDs(dir string) (ids []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	for _, e := range slices.Backward(entries) {
		if snapshotID.MatchString(e.Name()) {
			ids = append(ids, e.Name())
		}
	}
	return ids, nil
}

// meta reads a snapshot's meta file. That is JSON, as in raft's own snapshot store, but sealed.
func (s *snapshots) meta(id string) (*raft.SnapshotMeta, error) {
	data, err := bounded.ReadFile(filepath.Join(s.dir, id, metaFile), bounded.StateFile)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, bounded.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	} else if err != nil {
		return nil, err
	}
	plaintext, err := s.keys.OpenRow(s.metaAD(id), data)
	if err != nil {
		return nil, fmt.Errorf("%w: its metadata cannot be decrypted", ErrSnapshot)
	}
	meta := &raft.SnapshotMeta{}
	return meta, json.Unmarshal(plaintext, meta)
}

// metaAD binds a snapshot's meta to its cluster and name.
func (s *snapshots) metaAD(id string) []byte {
	cluster := s.keys.ClusterID()
	return append(append([]byte{'s', 'n', 'a', 'p', 's', 'h', 'o', 't', snapshotFormat}, cluster[:]...), id...)
}

func (s *snapshots) content(id string) string { return filepath.Join(s.dir, id, contentDir) }

// Open returns a stream of the snapshot with its exact size. The snapshot stays
// until the stream is closed.
func (s *snapshots) Open(id string) (_ *raft.SnapshotMeta, _ io.ReadCloser, err error) {
	s.hold(id) // first, or removeOld could take the files away while they are listed
	defer func() {
		if err != nil {
			s.release(id)
			err = fmt.Errorf("open snapshot: %w", err)
		}
	}()
	meta, err := s.meta(id)
	if err != nil {
		return nil, nil, err
	}
	keys, err := s.exportKeys()
	if err != nil {
		return nil, nil, err
	}
	files, err := checkpointFiles(s.content(id))
	if err != nil {
		return nil, nil, err
	}
	meta.Size = archiveSize(keys, files)
	return meta, &source{s: s, meta: meta, dir: s.content(id), keys: keys, files: files}, nil
}

// hold keeps a snapshot on the disk until release.
func (s *snapshots) hold(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers[id]++
}

// holdNewest is hold for the newest snapshot. It returns "" if it holds none.
func (s *snapshots) holdNewest() (id string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := snapshotIDs(s.dir)
	if len(ids) == 0 {
		return "", err
	}
	s.readers[ids[0]]++
	return ids[0], nil
}

func (s *snapshots) release(id string) {
	s.mu.Lock()
	s.readers[id]--
	if s.readers[id] == 0 {
		delete(s.readers, id)
	}
	s.mu.Unlock()
	s.removeOld()
}

// removeOld removes the snapshots that are older than the newest snapshotsKept, except those that are being read.
// It opens none, so that a damaged one goes too.
func (s *snapshots) removeOld() {
	ids, err := snapshotIDs(s.dir)
	if err != nil {
		s.log.Warn("could not list old snapshots to remove them", "error", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids[min(len(ids), snapshotsKept):] {
		if s.readers[id] > 0 {
			continue
		}
		dir := filepath.Join(s.dir, id)
		err := os.Rename(dir, dir+partSuffix) // first: List must not see half of one
		if err == nil {
			err = durable.RemoveAll(dir + partSuffix)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another call may have been faster
			s.log.Warn("could not remove an old snapshot", "error", err)
		}
	}
}
