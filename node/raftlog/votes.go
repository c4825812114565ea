package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/seal"
)

const (
	votesFile   = "stable.db"
	votesFormat = 1
	boltTimeout = 5 * time.Second
)

// Raft keeps its term and its last vote under these keys. It stores a vote in two steps: its term, and then the candidate.
// A crash in between would leave the new term with the old candidate. That one would get this node's vote, however little is
// in its log (hashicorp/raft#661). So both are one value here, under keyCandidate.
var (
	keyTerm      = []byte("CurrentTerm")
	keyVoteTerm  = []byte("LastVoteTerm")
	keyCandidate = []byte("LastVoteCand")
	votesKeys    = [][]byte{keyTerm, keyCandidate}
)

// votesContent lists the buckets of raft-boltdb and their keys. A bit that flips in a name would
// be a vote that is forgotten.
var votesContent = boltContent{"": {"conf", "logs"}, "conf": {"CurrentTerm", "LastVoteCand"}}

// openVotes opens the database of term and vote, or makes an empty one.
func openVotes(dir string) (*raftboltdb.BoltStore, error) {
	if err := durable.MakeDir(dir); err != nil {
		return nil, fmt.Errorf("open raft's term and vote: %w", err)
	}
	path := filepath.Join(dir, votesFile)
	err := checkBolt(path, votesContent)
	if errors.Is(err, os.ErrNotExist) {
		err = makeBolt(path)
	}
	if err != nil {
		return nil, openError("open raft's term and vote", err)
	}
	db, err := raftboltdb.New(boltOptions(path))
	if err != nil {
		return nil, openError("open raft's term and vote", err)
	}
	return db, nil
}

func boltOptions(path string) raftboltdb.Options {
	return raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout: boltTimeout, FreelistType: bbolt.FreelistMapType, NoFreelistSync: true,
		},
		MsgpackUseNewTimeFormat: true,
	}
}

// makeBolt makes an empty database under another name and links it. A power cut leaves none or a
// complete one: bbolt can't open half of one.
func makeBolt(path string) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".new-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	if err := f.Close(); err != nil {
		return err
	}
	db, err := raftboltdb.New(boltOptions(f.Name()))
	if err != nil {
		return err
	}
	if err := db.Close(); err != nil {
		return err
	}
	if err := os.Link(f.Name(), path); err != nil && !errors.Is(err, os.ErrExist) { // another process was faster
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// sealedVotes seals raft's term and vote (raft.StableStore). A bit that flips in them is found, and
// never counts as another vote.
type sealedVotes struct {
	votes *raftboltdb.BoltStore
	path  string // of its file
	keys  *seal.Keyring
	halt  func(error) // is called when term or vote can't be stored: raft would panic
	timer *writeTimer

	mu       sync.Mutex // held while something is stored
	voteTerm []byte     // of the vote that raft is about to store
}

// additionalData binds a sealed value to its cluster and key.
func (v *sealedVotes) additionalData(key []byte) []byte {
	id := v.keys.ClusterID()
	return append(append([]byte{'s', 't', 'a', 'b', 'l', 'e', votesFormat}, id[:]...), key...)
}

// Set stores a value durably.
func (v *sealedVotes) Set(key, val []byte) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case bytes.Equal(key, keyVoteTerm): // the candidate comes next
		v.voteTerm = val
		return nil
	case bytes.Equal(key, keyCandidate):
		val = slices.Concat(v.voteTerm, val)
	}
	return v.set(key, val)
}

// set is called with mu held.
func (v *sealedVotes) set(key, val []byte) error {
	sealed, err := v.keys.SealRow(v.additionalData(key), val)
	if err == nil {
		err = v.timer.measure(func() error { return v.votes.Set(key, sealed) })
	}
	if err != nil {
		err = fmt.Errorf("%w: store term or vote: %w", ErrDisk, err)
		v.halt(err)
	}
	return err
}

// Get returns raft-boltdb's own error for a key that is not there: raft compares its text.
func (v *sealedVotes) Get(key []byte) ([]byte, error) {
	switch {
	case bytes.Equal(key, keyVoteTerm):
		vote, err := v.get(keyCandidate)
		return vote[:min(8, len(vote))], err
	case bytes.Equal(key, keyCandidate):
		vote, err := v.get(keyCandidate)
		return vote[min(8, len(vote)):], err
	}
	return v.get(key)
}

// get returns a value as set stored it.
func (v *sealedVotes) get(key []byte) ([]byte, error) {
	sealed, err := v.votes.Get(key)
	if err != nil || len(sealed) == 0 {
		return nil, err
	}
	val, err := v.keys.OpenRow(v.additionalData(key), sealed)
	if err != nil {
		return nil, fmt.Errorf("%w: term or vote in %s was altered: %w", ErrDamaged, votesFile, err)
	}
	return val, nil
}

// SetUint64 stores a number durably.
func (v *sealedVotes) SetUint64(key []byte, val uint64) error {
	return v.Set(key, binary.BigEndian.AppendUint64(nil, val))
}

// GetUint64 returns a number, as Get does.
func (v *sealedVotes) GetUint64(key []byte) (uint64, error) {
	val, err := v.Get(key)
	if err != nil || val == nil {
		return 0, err
	}
	if len(val) != 8 {
		return 0, fmt.Errorf("%w: term or vote in %s is not a number", ErrDamaged, votesFile)
	}
	return binary.BigEndian.Uint64(val), nil
}

// currentTerm returns raft's term; 0: it has had none.
func (v *sealedVotes) currentTerm() (uint64, error) {
	term, err := v.GetUint64(keyTerm)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return 0, nil
	}
	return term, err
}

// reseal seals again what another key than the active one sealed. Raft's own writes wait meanwhile.
func (v *sealedVotes) reseal() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, key := range votesKeys {
		sealed, err := v.votes.Get(key)
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read term and vote: %w", err)
		}
		if id, _ := seal.RowKeyID(sealed); id == v.keys.Active(seal.StorageKey) {
			continue
		}
		val, err := v.get(key)
		if err == nil {
			err = v.set(key, val)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
