package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// FuzzBoltPages: checkBoltPages ends for any file, also a damaged one.
func FuzzBoltPages(f *testing.F) {
	_, _, good := storedVotes(f)
	size := os.Getpagesize()
	f.Add(good, good[boltHeader:boltHeader+boltMetaSize])
	f.Add(good, good[size+boltHeader:size+boltHeader+boltMetaSize])
	f.Fuzz(func(t *testing.T, pages, meta []byte) {
		if len(meta) != boltMetaSize {
			return
		}
		file, err := os.CreateTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = file.Close() }()
		if _, err := file.Write(pages); err != nil {
			t.Fatal(err)
		}
		_ = checkBoltPages(file, meta, nil)
	})
}

// storedVotes makes a database that holds all that raft stores in it.
func storedVotes(t testing.TB) (dir, file string, data []byte) {
	t.Helper()
	dir = t.TempDir()
	s, err := openVotes(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range votesKeys {
		err = errors.Join(err, s.Set(key, make([]byte, 60)), s.Set(key, []byte("sealed")))
	}
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(dir, votesFile)
	return dir, file, readFile(t, file)
}

// TestOpenStoresTheVoteAgain: the sync of the last vote may have failed, and only the kernel's memory has it. bbolt's
// next transaction makes it durable, and must come before raft votes again.
func TestOpenStoresTheVoteAgain(t *testing.T) {
	t.Parallel()
	dir, file, _ := storedVotes(t)
	newest := func() (tx uint64) {
		f, err := os.Open(file)
		must(t, err)
		defer func() { _ = f.Close() }()
		for _, at := range []int64{0, int64(os.Getpagesize())} {
			meta, err := readBoltMeta(f, at)
			must(t, err)
			tx = max(tx, binary.LittleEndian.Uint64(meta[boltTxAt:]))
		}
		return tx
	}
	before := newest()
	votes, err := openVotes(dir)
	must(t, err)
	defer func() { _ = votes.Close() }()
	if now := newest(); now <= before {
		t.Errorf("transaction %d is the newest, as before", now)
	}
}

// Where bbolt would go on from the other meta page, a vote would be forgotten.
func TestDamagedMetaPageIsFound(t *testing.T) {
	t.Parallel()
	dir, file, good := storedVotes(t)
	for _, at := range []int{boltHeader + 16, os.Getpagesize() + boltHeader + boltSumAt} {
		bad := bytes.Clone(good)
		bad[at] ^= 1
		if err := os.WriteFile(file, bad, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := openVotes(dir); !errors.Is(err, ErrDamaged) {
			t.Errorf("a bit at %d: %v, not ErrDamaged", at, err)
		}
	}
}

// Whatever bit flips in what a database holds: it opens with all that was stored, or
// says that it is damaged. bbolt alone panics in a goroutine of its own, or never returns.
func TestFlippedBitsOfTheVotes(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	dir, file, good := storedVotes(t)
	found := 0
	for at := range good {
		if good[at] == 0 {
			continue
		}
		for bit := range 8 {
			bad := bytes.Clone(good)
			bad[at] ^= 1 << bit
			if err := os.WriteFile(file, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			s, err := openVotes(dir)
			switch {
			case err == nil: // what is in them is sealed
				for _, key := range votesKeys {
					_, lost := s.Get(key)
					err = errors.Join(err, lost)
				}
				err = errors.Join(err, s.Close())
			case errors.Is(err, ErrDamaged):
				found, err = found+1, nil
			}
			if err != nil {
				t.Errorf("bit %d at %d: %v", bit, at, err)
			}
		}
	}
	if found == 0 {
		t.Error("no damage was found: the test shows nothing")
	}
}

// A bit that flips in raft-wal's list of segments costs no entry: the log has all of them, or says that
// it is damaged.
func TestFlippedBitsOfTheSegmentList(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	l.store(1, 9)
	l.close()
	good := readFile(t, filepath.Join(l.dir, "wal", metadb.FileName))
	end, segment := readFile(t, filepath.Join(l.dir, endFile)), readFile(t, l.logFile())
	found := 0
	for at := range good {
		if good[at] == 0 {
			continue
		}
		bad := bytes.Clone(good)
		bad[at] ^= 1 << (at % 8)
		dir := t.TempDir()
		copied := filepath.Join(dir, "wal", filepath.Base(l.logFile()))
		if err := errors.Join(
			os.Mkdir(filepath.Join(dir, "wal"), 0o700), os.WriteFile(filepath.Join(dir, "wal", metadb.FileName), bad, 0o600),
			os.WriteFile(filepath.Join(dir, endFile), end, 0o600),
			os.WriteFile(copied, segment[:4096], 0o600), os.Truncate(copied, int64(len(segment))), // all behind is zero
		); err != nil {
			t.Fatal(err)
		}
		log, err := openTestDisk(dir)
		switch {
		case err == nil:
			for i := uint64(1); i <= 9; i++ {
				err = errors.Join(err, log.GetLog(i, &raft.Log{}))
			}
			err = errors.Join(err, log.Close())
		case errors.Is(err, ErrDamaged):
			found, err = found+1, nil
		}
		if err != nil {
			t.Errorf("a bit at %d: %v", at, err)
		}
	}
	if found == 0 {
		t.Error("no damage was found: the test shows nothing")
	}
}
