package raftlog

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// testLog is a log on disk.
type testLog struct {
	*testing.T
	dir string
	log *diskLog
}

func newTestLog(t *testing.T) *testLog {
	l := &testLog{T: t, dir: t.TempDir()}
	l.open()
	return l
}

func (l *testLog) open() {
	l.Helper()
	var err error
	if l.log, err = openTestDisk(l.dir); err != nil {
		l.Fatal(err)
	}
}

func (l *testLog) close() {
	l.Helper()
	if err := l.log.Close(); err != nil {
		l.Fatal(err)
	}
}

func (l *testLog) store(from, to uint64) {
	l.Helper()
	for i := from; i <= to; i++ {
		if err := l.log.StoreLogs([]*raft.Log{{Index: i, Term: 1, Data: bytes.Repeat([]byte{byte(i)}, 50)}}); err != nil {
			l.Fatal(err)
		}
	}
}

// refused opens the log and wants it to be called damaged.
func (l *testLog) refused(what string) {
	l.Helper()
	if _, err := openTestDisk(l.dir); !errors.Is(err, ErrDamaged) {
		l.Errorf("%s: %v, not ErrDamaged", what, err)
	}
}

func (l *testLog) logFile() string {
	l.Helper()
	segments, err := filepath.Glob(filepath.Join(l.dir, "wal", "*.wal"))
	if err != nil || len(segments) == 0 {
		l.Fatal("no segment", err)
	}
	return segments[len(segments)-1]
}

// A node that is killed right after a write has recorded that write, so damage to it is not taken for a torn one.
func TestEndIsRecordedAtOnce(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	defer l.close()
	l.store(1, 1)
	if err := checkEnd(readFile(t, filepath.Join(l.dir, endFile)), 0); !errors.Is(err, ErrDamaged) {
		t.Errorf("a log without that entry would open: %v", err)
	}
}

// A log that lost its end is refused, whatever its library makes of it.
func TestLostTailIsFound(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	l.store(1, 5)
	l.close()
	file := l.logFile()
	before := readFile(t, file)
	l.open()
	l.store(6, 9)
	l.close()
	after := readFile(t, file)
	if err := os.WriteFile(file, before, 0o600); err != nil {
		t.Fatal(err)
	}
	l.refused("an older copy of the log")
	at := bytes.LastIndex(after, bytes.Repeat([]byte{9}, 50))
	after[at+20] ^= 4
	if err := os.WriteFile(file, after, 0o600); err != nil {
		t.Fatal(err)
	}
	l.refused("a bit of the last entry")
}

// Whoever cuts the log off lowers the record of its end first, and the next entries raise
// it again.
func TestLogEndFollowsTheLog(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	l.store(1, 9)
	for _, cut := range []struct{ first, last, from, to uint64 }{
		{1, 3, 10, 12},    // compaction
		{8, 12, 8, 11},    // another leader's entries
		{4, 11, 100, 101}, // a snapshot in place of all
	} {
		if err := l.log.DeleteRange(cut.first, cut.last); err != nil {
			t.Fatal(err)
		}
		l.close()
		l.open()
		l.store(cut.from, cut.to)
		l.close()
		l.open()
	}
	l.close()
	l.open()
	l.close()
}

func TestDamagedLogEndIsFound(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	l.store(1, 5)
	l.close()
	file := filepath.Join(l.dir, endFile)
	good := readFile(t, file)
	for at := range good {
		bad := bytes.Clone(good)
		bad[at] ^= 1
		if err := checkEnd(bad, 5); err == nil {
			t.Errorf("byte %d may be anything", at)
		}
	}
	if err := checkEnd(good, 5); err != nil {
		t.Error(err)
	}
}

func readFile(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
