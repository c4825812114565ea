package raftlog

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/hexrdev/hexrd/seal"
)

// TestKeyUse: entries are counted by the storage key that sealed them, and term and vote move to the
// key that seals now. They are the same after that, also in another process.
func TestKeyUse(t *testing.T) {
	t.Parallel()
	keys := newKeys(t)
	first := keys.Active(seal.StorageKey)
	dir := t.TempDir()
	l := open(t, dir, Config{Keys: keys})
	store(t, l, 1, 10)
	must(t, errors.Join(l.SetTerm(5), l.SetUint64([]byte("LastVoteTerm"), 5), l.Set([]byte("LastVoteCand"), []byte("n2"))))
	must(t, errors.Join(keys.NewCandidate(seal.StorageKey, 7), keys.Promote(seal.StorageKey, 7), keys.Activate(seal.StorageKey, 7)))
	store(t, l, 11, 14)
	if counts, err := l.KeyUse(); err != nil || len(counts) != 2 || counts[first] != 10 || counts[7] != 4 {
		t.Errorf("entries by key: %v, %v", counts, err)
	}
	must(t, l.DeleteRange(1, 10))
	if counts, err := l.KeyUse(); err != nil || len(counts) != 1 || counts[7] != 4 {
		t.Errorf("after the log was truncated: %v, %v", counts, err)
	}
	must(t, l.ResealVote())
	sealedWith := map[uint32]int{}
	for _, key := range votesKeys {
		if sealed, err := l.votes.votes.Get(key); err == nil {
			id, _ := seal.RowKeyID(sealed)
			sealedWith[id]++
		}
	}
	if len(sealedWith) != 1 || sealedWith[7] != 2 {
		t.Errorf("term and vote by key: %v", sealedWith)
	}
	must(t, l.Close())
	l = open(t, dir, Config{Keys: keys})
	defer func() { must(t, l.Close()) }()
	if index, term, err := l.End(); err != nil || index != 14 || term != 5 {
		t.Errorf("the log ends at %d in term %d: %v", index, term, err)
	}
	if vote, err := l.Get([]byte("LastVoteCand")); err != nil || string(vote) != "n2" {
		t.Errorf("the vote is %q: %v", vote, err)
	}
}

// TestHalfAVoteIsNone: raft stores the term of its vote, and then the candidate. A node that is killed in between has
// its last vote, and none of the new term for the old candidate.
func TestHalfAVoteIsNone(t *testing.T) {
	t.Parallel()
	keys, dir := newKeys(t), t.TempDir()
	l := open(t, dir, Config{Keys: keys})
	voteTerm, candidate := []byte("LastVoteTerm"), []byte("LastVoteCand")
	must(t, errors.Join(l.SetUint64(voteTerm, 3), l.Set(candidate, []byte("n2"))))
	must(t, l.SetUint64(voteTerm, 4))
	must(t, l.Close())
	l = open(t, dir, Config{Keys: keys})
	defer func() { must(t, l.Close()) }()
	term, err1 := l.GetUint64(voteTerm)
	vote, err2 := l.Get(candidate)
	if err := errors.Join(err1, err2); err != nil || term != 3 || string(vote) != "n2" {
		t.Errorf("it voted for %q in term %d: %v", vote, term, err)
	}
}

// TestEntriesAreBoundToTheirPlace: the disk holds no entry in clear, and an entry that was
// copied to another index does not decrypt.
func TestEntriesAreBoundToTheirPlace(t *testing.T) {
	t.Parallel()
	var halted error
	l := open(t, t.TempDir(), Config{Keys: newKeys(t), Halt: func(err error) { halted = err }})
	defer func() { must(t, l.Close()) }()
	store(t, l, 1, 3)
	var entry raft.Log
	if err := l.GetLog(2, &entry); err != nil || string(entry.Data) != "secret" {
		t.Fatal(err)
	}
	if err := l.disk.GetLog(2, &entry); err != nil || bytes.Contains(entry.Data, []byte("secret")) {
		t.Fatal("an entry lies in clear", err)
	}
	moved := entry
	moved.Index = 4
	must(t, l.disk.StoreLogs([]*raft.Log{&moved}))
	if err := l.GetLog(4, &entry); !errors.Is(err, seal.ErrCorrupt) || halted == nil {
		t.Fatalf("an entry opens in another place: %v", err)
	}
	if !l.IsMonotonic() {
		t.Error("raft is not told that the log takes no holes")
	}
}

// TestOnlyOpenStoresAgain: a log that raft goes on with is stored once more, since a sync may have failed before. Who only
// looks at it writes none of its entries.
func TestOnlyOpenStoresAgain(t *testing.T) {
	t.Parallel()
	keys, dir := newKeys(t), t.TempDir()
	l := open(t, dir, Config{Keys: keys})
	store(t, l, 1, 5)
	tail := l.disk.segments.path(types.SegmentInfo{BaseIndex: 1})
	must(t, l.Close())
	longAgo := time.Unix(1, 0)
	must(t, os.Chtimes(tail, longAgo, longAgo))
	written := func() bool {
		t.Helper()
		info, err := os.Stat(tail)
		must(t, err)
		return !info.ModTime().Equal(longAgo)
	}
	if exists, err := Exists(dir); err != nil || !exists {
		t.Fatalf("it exists: %t, %v", exists, err)
	}
	if last, _, err := LastEntry(dir); err != nil || last != 5 {
		t.Fatalf("it ends at %d, %v", last, err)
	}
	if written() {
		t.Error("who only looks at a log writes to it")
	}
	left := filepath.Join(filepath.Dir(tail), segment.FileName(types.SegmentInfo{BaseIndex: 6, ID: 9}))
	must(t, os.WriteFile(left, []byte("a crash left this"), 0o600)) // the newest file is not always the last segment
	must(t, open(t, dir, Config{Keys: keys}).Close())
	if !written() {
		t.Error("raft goes on with a segment that was not stored once more")
	}
}

// TestWatchdog: a disk that fails is reported, and one that hangs is while it does.
func TestWatchdog(t *testing.T) {
	t.Parallel()
	failed := make(chan error, 2)
	w := watchdog{time.Hour, func(err error) { failed <- err }}
	if err := w.watch("write", func() error { return errors.New("no space") }); !errors.Is(err, ErrDisk) || !errors.Is(<-failed, ErrDisk) {
		t.Fatalf("a disk that fails: %v", err)
	}
	w.hang = time.Millisecond
	release, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- w.watch("write", func() error { <-release; return nil }) }()
	if err := <-failed; !errors.Is(err, ErrDisk) { // while it hangs
		t.Fatal(err)
	}
	close(release)
	must(t, <-done)
}

// TestWatchdogSleeps: a disk is not to blame where this whole process stood still.
func TestWatchdogSleeps(t *testing.T) {
	// Not parallel: it stops the whole process.
	w := watchdog{2 * time.Second, func(err error) { t.Error(err) }}
	must(t, w.watch("write", exec.Command("sh", "-c", "kill -STOP $PPID; sleep 2.5; kill -CONT $PPID").Run))
}

// TestLostFilesAreNotMadeAnew: the only voter has nobody who would tell it that it forgot entries or its term.
func TestLostFilesAreNotMadeAnew(t *testing.T) {
	t.Parallel()
	for _, lost := range [][]string{{walDir}, {walDir, endFile}, {votesFile}, {votesFile, endFile}} {
		dir, c := t.TempDir(), Config{Keys: newKeys(t)}
		l := open(t, dir, c)
		must(t, l.SetUint64([]byte("CurrentTerm"), 1))
		store(t, l, 1, 3)
		must(t, l.Close())
		for _, name := range lost {
			must(t, os.RemoveAll(filepath.Join(dir, name)))
		}
		_, looked := Exists(dir)
		if _, opened := Open(dir, c); !errors.Is(looked, ErrDamaged) || !errors.Is(opened, ErrDamaged) {
			t.Errorf("without %v: %v, and then %v", lost, looked, opened)
		}
	}
}

func newKeys(t *testing.T) *seal.Keyring {
	t.Helper()
	keys, err := seal.NewKeyring([16]byte{1})
	must(t, err)
	return keys
}

func open(t *testing.T, dir string, c Config) *Log {
	t.Helper()
	c.Hang = time.Hour // other tests keep the disk busy
	l, err := Open(dir, c)
	must(t, err)
	return l
}

func store(t *testing.T, l *Log, from, to uint64) {
	t.Helper()
	for i := from; i <= to; i++ {
		must(t, l.StoreLogs([]*raft.Log{{Index: i, Term: 1, Type: raft.LogCommand, Data: []byte("secret")}}))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
