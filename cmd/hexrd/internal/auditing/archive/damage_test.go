package archive

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/internal/testdisk"
)

// TestDamagedFilesAreNamed: verifying names a file that is missing, junk or changed, and --from copies no damage.
func TestDamagedFilesAreNamed(t *testing.T) {
	t.Parallel()
	s, good := start(t), t.TempDir()
	s.grow(600)
	s.write(good)
	verify := func(dir string) error {
		a, err := Open(t.Context(), s.folder(dir), s.key, nil)
		if err != nil {
			return err
		}
		_, err = s.verify(a)
		return errors.Join(err, a.VerifyEntries(t.Context(), 0))
	}
	for how, damage := range map[string]func(string) error{
		"missing": os.Remove,
		"junk":    func(file string) error { return os.WriteFile(file, []byte("junk"), 0o600) },
		"changed": func(file string) error { testdisk.FlipBit(t, file, -1); return nil },
	} {
		for _, name := range []string{"rows/000", "tile/entries/001", "tile/0/000", "tile/1/000.p/2"} {
			old, next := t.TempDir(), t.TempDir()
			if err := errors.Join(os.CopyFS(old, os.DirFS(good)), damage(filepath.Join(old, name))); err != nil {
				t.Fatal(err)
			}
			if err := verify(old); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("%s is %s: %v", name, how, err)
			}
			_, err := Write(t.Context(), s.auditor, s.folder(next), Options{From: s.folder(old)})
			if err != nil && !strings.Contains(err.Error(), name) {
				t.Errorf("%s is %s, and --from says: %v", name, how, err)
			}
			if err != nil {
				s.write(next) // as the error advises
			}
			if err := verify(next); err != nil {
				t.Errorf("%s is %s, and --from copied that: %v", name, how, err)
			}
		}
	}
}

func TestEncryptedRowsAreCopiedWithAWarning(t *testing.T) {
	t.Parallel()
	s, old := start(t), t.TempDir()
	reader, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	s.grow(300)
	var log strings.Builder
	o := Options{Readers: []string{reader.Recipient().String()}, From: s.folder(old), Log: slog.New(slog.NewTextHandler(&log, nil))}
	s.write(old, o.Readers...)
	if _, err := Write(t.Context(), s.auditor, s.folder(t.TempDir()), o); err != nil || !strings.Contains(log.String(), "cannot verify") {
		t.Errorf("%v: %s", err, log.String())
	}
}
