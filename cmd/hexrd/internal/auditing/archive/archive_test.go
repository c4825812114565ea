package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// stage is a cluster of one node, whose audit grows when it is told to.
type stage struct {
	t       *testing.T
	cluster *testcluster.Cluster
	agent   *client.Client
	auditor *client.Client
	key     string
}

func start(t *testing.T) *stage {
	t.Helper()
	c := testcluster.Start(t, 1)
	s := &stage{t: t, cluster: c, agent: c.Client("/agent/acme/bot/main"), auditor: c.Client("/hexr/auditor/ben")}
	signed, err := s.auditor.AuditCheckpoint(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	s.key = signed.GetKey()
	return s
}

// grow adds so many rows, of reads that find nothing.
func (s *stage) grow(rows int) {
	s.t.Helper()
	for ; rows > 0; rows -= 100 {
		paths := make([]string, min(rows, 100))
		for i := range paths {
			paths[i] = fmt.Sprintf("missing/%d", i)
		}
		if _, err := s.agent.BatchGet(s.t.Context(), paths, ""); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *stage) folder(dir string) *bucket.Folder {
	s.t.Helper()
	f, err := bucket.OpenFolder(s.t.Context(), dir)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = f.Close() })
	return f
}

func (s *stage) write(dir string, readers ...string) audit.Checkpoint {
	s.t.Helper()
	made, err := Write(s.t.Context(), s.auditor, s.folder(dir), Options{Readers: readers, step: 1 << 10})
	if err != nil {
		s.t.Fatal(err)
	}
	return made
}

// read returns all rows of an archive, and fails the test unless they lead to its checkpoint.
func (s *stage) read(dir string, identities ...age.Identity) [][]byte {
	s.t.Helper()
	rows, err := s.tryRead(dir, identities...)
	if err != nil {
		s.t.Fatal(err)
	}
	return rows
}

func (s *stage) tryRead(dir string, identities ...age.Identity) (rows [][]byte, err error) {
	a, err := Open(s.t.Context(), s.folder(dir), s.key, identities)
	if err != nil {
		return nil, err
	}
	return s.verify(a)
}

func (s *stage) verify(a *Archive) (rows [][]byte, err error) {
	v := audit.NewVerifier(audit.NewTree())
	v.Expect("the checkpoint", a.Size, a.Root)
	for row, err := range a.Rows(s.t.Context(), audit.Query{}) {
		if err == nil {
			err = v.Add(row)
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	_, err = v.Finish()
	return rows, err
}

func files(t *testing.T, dir string) (names []string) {
	t.Helper()
	if err := filepath.WalkDir(dir, func(name string, f fs.DirEntry, err error) error {
		if err == nil && !f.IsDir() {
			names = append(names, strings.TrimPrefix(name, dir+"/"))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return names
}

// TestArchive: an archive has all rows of the cluster after each run, goes on where it was, and keeps no file twice.
func TestArchive(t *testing.T) {
	t.Parallel()
	s, dir := start(t), t.TempDir()
	for _, rows := range []int{3, 40, 600, 0, 1100} {
		s.grow(rows)
		made := s.write(dir)
		if got := s.read(dir); uint64(len(got)) != made.Size {
			t.Fatalf("%d rows are archived of %d", len(got), made.Size)
		}
	}
	partials := 0
	for _, name := range files(t, dir) {
		full, _, isPartial := strings.Cut(name, partial)
		if _, err := os.Stat(filepath.Join(dir, full)); isPartial && err == nil {
			t.Errorf("%s is there beside the full one", name)
		}
		if isPartial {
			partials++
		}
	}
	if partials == 0 {
		t.Error("no file of the archive is partial: the test has the wrong sizes")
	}
	s.proves(dir)
	s.findsChanges(dir)
}

// proves: what an archive proves, the key alone verifies.
func (s *stage) proves(dir string) {
	a, err := Open(s.t.Context(), s.folder(dir), s.key, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, index := range []uint64{0, 255, 256, a.Size - 1} {
		p, err := a.Prove(s.t.Context(), index)
		if err != nil {
			s.t.Fatal(err)
		}
		text, err := p.Marshal()
		if err != nil {
			s.t.Fatal(err)
		}
		if row, _, err := audit.VerifyProof(text, s.key, audit.Witnesses{}); err != nil || row.Index != index {
			s.t.Errorf("row %d: %v", index, err)
		}
	}
	if _, err := a.Prove(s.t.Context(), a.Size); err == nil {
		s.t.Error("a row is proved that is not there")
	}
}

// findsChanges: whatever is changed in an archive, its reader hears of it.
func (s *stage) findsChanges(dir string) {
	for _, name := range []string{"rows/001", "tile/0/001", "tile/1/000.p", checkpointFile} {
		file := filepath.Join(dir, name)
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			found, _ := filepath.Glob(file + "/*")
			file = found[len(found)-1]
		}
		before, err := os.ReadFile(file)
		if err != nil {
			s.t.Fatal(err)
		}
		after := bytes.Clone(before)
		after[40] ^= 1
		if err := os.WriteFile(file, after, 0o600); err != nil {
			s.t.Fatal(err)
		}
		if _, err := s.tryRead(dir); err == nil {
			s.t.Errorf("%s was changed, and nobody hears of it", name)
		}
		if err := os.WriteFile(file, before, 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
}

// TestArchiveGoesOn: a run that did not reach its checkpoint is taken up where it was.
func TestArchiveGoesOn(t *testing.T) {
	t.Parallel()
	s, dir := start(t), t.TempDir()
	s.grow(700)
	obstacle := filepath.Join(dir, checkpointFile, "x")
	if err := os.MkdirAll(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	f := s.folder(dir)
	if _, err := Write(t.Context(), s.auditor, f, Options{step: 1 << 10}); err == nil {
		t.Fatal("a checkpoint was written over a directory")
	}
	if err := os.RemoveAll(filepath.Dir(obstacle)); err != nil {
		t.Fatal(err)
	}
	reached, err := position(t.Context(), f)
	if err != nil || reached.Size < 512 {
		t.Fatalf("the first run reached %d rows, %v", reached.Size, err)
	}
	first, err := os.Stat(filepath.Join(dir, "rows", "000"))
	if err != nil {
		t.Fatal(err)
	}
	if made := s.write(dir); uint64(len(s.read(dir))) != made.Size {
		t.Error("rows are missing")
	}
	again, err := os.Stat(filepath.Join(dir, "rows", "000"))
	if err != nil || !os.SameFile(first, again) {
		t.Errorf("what the first run wrote was written again: %v", err)
	}
}

// TestOtherReaders: whoever adds or changes --reader hears that the old rows stay as they are. They might publish the archive, or
// discard the old key.
func TestOtherReaders(t *testing.T) {
	t.Parallel()
	s, first, second := start(t), t.TempDir(), t.TempDir()
	s.write(first)
	for _, step := range []struct {
		dir  string
		from *bucket.Folder
		want string
	}{{second, s.folder(first), "clear text"}, {first, nil, "clear text"}, {first, nil, "earlier readers"}} {
		reader, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		for range 2 {
			o := Options{Readers: []string{reader.Recipient().String()}, From: step.from, Log: slog.New(slog.NewTextHandler(&log, nil))}
			if _, err := Write(t.Context(), s.auditor, s.folder(step.dir), o); err != nil {
				t.Fatal(err)
			}
		}
		if strings.Count(log.String(), step.want) != 1 {
			t.Errorf("want one warning of %s: %s", step.want, log.String())
		}
	}
}

// TestSealedRows: the readers open the rows, and nobody else. A run that names none doesn't take them from the bucket.
func TestSealedRows(t *testing.T) {
	t.Parallel()
	s, dir := start(t), t.TempDir()
	reader, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	s.write(dir, reader.Recipient().String())
	s.grow(300)
	if _, err := Write(t.Context(), s.auditor, s.folder(dir), Options{}); err == nil || !strings.Contains(err.Error(), "--reader") {
		t.Errorf("a run without readers: %v", err)
	}
	if _, err := Write(t.Context(), s.auditor, s.folder(t.TempDir()), Options{From: s.folder(dir)}); !errors.Is(err, errNoReaders) {
		t.Errorf("a new archive that begins with this one, without readers: %v", err)
	}
	made := s.write(dir, reader.Recipient().String())
	if got := s.read(dir, reader); uint64(len(got)) != made.Size {
		t.Errorf("%d rows of %d", len(got), made.Size)
	}
	if _, err := s.tryRead(dir); err == nil || !strings.Contains(err.Error(), "--identity") {
		t.Errorf("without an identity: %v", err)
	}
	for _, name := range files(t, dir) {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || bytes.Contains(data, []byte("acme")) || bytes.Contains(data, []byte("missing/")) {
			t.Errorf("%s has a row in clear: %v", name, err)
		}
	}
}

// TestOtherFilesStay: the archiver deletes only what it wrote.
func TestOtherFilesStay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	notes := filepath.Join(dir, progressFile+".md")
	if err := os.WriteFile(notes, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	start(t).write(dir)
	if _, err := os.Stat(notes); err != nil {
		t.Error(err)
	}
}

// TestOtherHistory: an archive takes no rows of another cluster.
func TestOtherHistory(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	one, other, dir := start(t), start(t), t.TempDir()
	one.write(dir)
	other.grow(50)
	reader, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Write(t.Context(), other.auditor, other.folder(dir), Options{Readers: []string{reader.Recipient().String()}}); !errors.Is(err, errOtherHistory) {
		t.Errorf("another cluster's rows: %v", err)
	}
	one.write(dir) // the refused run did not make it a sealed archive
	if _, err := Open(t.Context(), one.folder(dir), other.key, nil); !errors.Is(err, audit.ErrCheckpoint) {
		t.Errorf("another log's key: %v", err)
	}
}

// TestReadBesideTheArchiver: an auditor needs a while for a large archive. Meanwhile the archiver fills the last tiles,
// and deletes the partial ones of the checkpoint that the auditor began with.
func TestReadBesideTheArchiver(t *testing.T) {
	t.Parallel()
	s, dir := start(t), t.TempDir()
	s.grow(300)
	s.write(dir)
	a, err := Open(t.Context(), s.folder(dir), s.key, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.grow(300)
	s.write(dir)
	if rows, err := s.verify(a); err != nil || uint64(len(rows)) != a.Size {
		t.Errorf("%d rows of %d: %v", len(rows), a.Size, err)
	}
}

// TestOlderCheckpoint: somebody hides the last rows behind a checkpoint that is older than the one of the witnesses.
func TestOlderCheckpoint(t *testing.T) {
	t.Parallel()
	s, dir, later := start(t), t.TempDir(), t.TempDir()
	s.write(dir)
	s.write(later)
	if err := os.Rename(filepath.Join(later, checkpointFile), filepath.Join(dir, witnessedFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.tryRead(dir); !errors.Is(err, audit.ErrMismatch) || !strings.Contains(err.Error(), "older checkpoint") {
		t.Errorf("reading it: %v", err)
	}
}
