package archive

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRecoveredCluster: a cluster is recovered without rows that an archive has. The archive refuses to go on, and a new
// one begins with it: it has what the cluster has, sealed for the same reader.
func TestRecoveredCluster(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, old, next := start(t), t.TempDir(), t.TempDir()
	reader, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	readers := []string{reader.Recipient().String()}
	s.grow(600)
	var lost audit.Checkpoint
	s.cluster.RecoverWithout("n1", func() {
		s.grow(300)
		lost = s.write(old, readers...)
	})
	s.agent = s.cluster.Client("/agent/acme/bot-2/main") // a thousand reads are within the limits of each
	s.grow(900)
	before := files(t, old)
	if _, err := Write(t.Context(), s.auditor, s.folder(old), Options{Readers: readers, step: 1 << 10}); !errors.Is(err, errOtherHistory) {
		t.Errorf("the old archive goes on: %v", err)
	}
	if after := files(t, old); !slices.Equal(before, after) {
		t.Errorf("the old archive had the files %q, and now %q", before, after)
	}
	// A run that was under way when the cluster was recovered says last that all is archived.
	late, err := os.ReadFile(filepath.Join(old, checkpointFile))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.auditor.AuditArchived(t.Context(), late); !errors.Is(err, client.ErrPrecondition) {
		t.Errorf("nodes would remove rows that no archive has: %v", err)
	}
	made, err := Write(t.Context(), s.auditor, s.folder(next), Options{Readers: readers, From: s.folder(old)})
	if err != nil {
		t.Fatal(err)
	}
	if got := s.read(next, reader); uint64(len(got)) != made.Size || made.Size <= lost.Size {
		t.Errorf("the new archive has %d rows of %d, the old one %d", len(got), made.Size, lost.Size)
	}
	if _, err := s.tryRead(next); err == nil {
		t.Error("the new archive's rows are in clear")
	}
	if got := s.read(old, reader); uint64(len(got)) != lost.Size {
		t.Errorf("the old archive has %d rows of %d", len(got), lost.Size)
	}
	first, err := os.ReadFile(filepath.Join(old, "rows", "000"))
	copied, err2 := os.ReadFile(filepath.Join(next, "rows", "000"))
	if err := errors.Join(err, err2); err != nil || !bytes.Equal(first, copied) {
		t.Errorf("the first rows are not those of the old archive: %v", err)
	}
}
