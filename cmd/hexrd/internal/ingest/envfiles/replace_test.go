package envfiles

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
)

// writeFiles creates files in a new directory, and returns it.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestReplaceKeepsTheModeAndTheLink(t *testing.T) {
	dir := writeFiles(t, map[string]string{"target": "old"})
	target, link := filepath.Join(dir, "target"), filepath.Join(dir, ".env")
	if err := errors.Join(os.Chmod(target, 0o440), os.Symlink("target", link), Replace(link, []byte("old"), []byte("new"))); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(target); err != nil || string(text) != "new" {
		t.Errorf("the link's target has %q: %v", text, err)
	}
	if info, err := os.Stat(target); err != nil || info.Mode().Perm() != 0o440 {
		t.Errorf("the file is %v: %v", info, err)
	}
}

func TestReplaceLeavesAFileThatWasEditedMeanwhile(t *testing.T) {
	dir := writeFiles(t, map[string]string{".env": "edited"})
	file := filepath.Join(dir, ".env")
	if err := Replace(file, []byte("old"), []byte("new")); !errors.Is(err, dotenv.ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
	text, _ := os.ReadFile(file)
	if entries, _ := os.ReadDir(dir); string(text) != "edited" || len(entries) != 1 {
		t.Errorf("the file has %q, and its directory has %v", text, entries)
	}
}
