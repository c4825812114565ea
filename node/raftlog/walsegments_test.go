package raftlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// Deleted segments are gone once the log is closed, however many they are; one that is
// deleted after that stays for the next open.
func TestOldSegmentsAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openSegments(dir, segment.NewFiler(dir, walfs.New()), silent)
	write := func(id uint64) string {
		t.Helper()
		name := filepath.Join(dir, segment.FileName(types.SegmentInfo{BaseIndex: id, ID: id}))
		if err := os.WriteFile(name, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	var names []string
	for id := range uint64(maxOldSegments + 100) {
		names = append(names, write(id))
	}
	for id := range uint64(len(names)) {
		if err := s.Delete(id, id); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Delete(1, 1); err != nil { // is gone already, or soon
		t.Fatal(err)
	}
	s.close()
	s.close()
	for _, name := range names {
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("it is still there: %v", err)
		}
	}
	late := write(1)
	if err := s.Delete(1, 1); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(late); err != nil {
		t.Errorf("who closed the log removes no more: %v", err)
	}
}

// A log that a snapshot made needless leaves no files, nor does one whose process died
// before it came to them.
func TestNeedlessSegmentsGo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l, err := openTestDisk(dir)
	if err != nil {
		t.Fatal(err)
	}
	segments := func() int {
		t.Helper()
		names, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
		if err != nil {
			t.Fatal(err)
		}
		return len(names)
	}
	last := uint64(0)
	for segments() < 3 {
		last++
		if err := l.StoreLogs([]*raft.Log{{Index: last, Term: 1, Data: make([]byte, 8<<20)}}); err != nil {
			t.Fatal(err)
		}
	}
	left, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(l.DeleteRange(1, last-1), l.Close()); err != nil {
		t.Fatal(err)
	}
	if n := segments(); n > 2 { // the last one is written to, or just full
		t.Errorf("%d segments are left", n)
	}
	if err := os.WriteFile(left[0], []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if l, err = openTestDisk(dir); err != nil {
		t.Fatal(err)
	}
	if first, err := l.FirstIndex(); err != nil || first != last {
		t.Errorf("first index %d, %v, want %d", first, err, last)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(left[0]); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("what a crash left is still there: %v", err)
	}
}

// TestCrashWhenASegmentIsFull: the process ends after the write that fills a segment, and before raft-wal has begun the next one.
func TestCrashWhenASegmentIsFull(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]uint64{"the write is complete": 0, "a power cut has torn the write": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, c := t.TempDir(), Config{Keys: newKeys(t)}
			list, end := filepath.Join(dir, "wal", metadb.FileName), filepath.Join(dir, endFile)
			l := open(t, dir, c)
			store(t, l, 1, 2)
			listBefore, endBefore := readFile(t, list), readFile(t, end)
			half := make([]byte, wal.DefaultSegmentSize/2)
			must(t, l.StoreLogs([]*raft.Log{{Index: 3, Term: 1, Data: half}}))
			must(t, l.StoreLogs([]*raft.Log{{Index: 4, Term: 1, Data: half}}))
			must(t, l.Close())

			segments, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
			must(t, err)
			for _, next := range segments[1:] {
				must(t, os.Remove(next))
			}
			must(t, errors.Join(os.WriteFile(list, listBefore, 0o600), os.WriteFile(end, endBefore, 0o600)))
			if lost > 0 {
				f, err := os.OpenFile(segments[0], os.O_WRONLY, 0)
				must(t, err)
				_, err = f.WriteAt(make([]byte, 512), int64(wal.DefaultSegmentSize*3/4))
				must(t, errors.Join(err, f.Close()))
			}

			for last := 4 - lost; last <= 5-lost; last++ { // two starts
				l = open(t, dir, c)
				if got, err := l.LastIndex(); err != nil || got != last {
					t.Fatalf("the log ends at %d, want %d: %v", got, last, err)
				}
				must(t, l.GetLog(2, &raft.Log{}))
				must(t, l.GetLog(last, &raft.Log{}))
				store(t, l, last+1, last+1)
				must(t, l.Close())
			}
		})
	}
}
