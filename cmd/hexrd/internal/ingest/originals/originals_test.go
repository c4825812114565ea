package originals

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func newFile(t *testing.T, text string, mode fs.FileMode) (project, file string) {
	t.Helper()
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	file = filepath.Join(t.TempDir(), ".env")
	if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), os.Chmod(file, mode)); err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(file), file
}

func checkFile(t *testing.T, file, want string, mode fs.FileMode) {
	t.Helper()
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(file); string(got) != want || info.Mode() != mode {
		t.Errorf("%s has %q and %v, want %q and %v", file, got, info.Mode(), want, mode)
	}
}

func TestFileKeepsItsModeAndCopyIsPrivate(t *testing.T) {
	for _, mode := range []fs.FileMode{0o400, 0o664} {
		project, file := newFile(t, "key", mode)
		saved, err := Replace(t.Context(), project, file, []byte("key"), []byte("placeholder"))
		if err != nil {
			t.Fatal(err)
		}
		checkFile(t, file, "placeholder", mode)
		checkFile(t, saved, "key", 0o600)
	}
}

func TestEditedFileIsKept(t *testing.T) {
	project, file := newFile(t, "newer key", 0o600)
	if _, err := Replace(t.Context(), project, file, []byte("key"), []byte("placeholder")); err == nil {
		t.Error("no error")
	}
	checkFile(t, file, "newer key", 0o600)
	if left, _ := os.ReadDir(project); len(left) != 1 {
		t.Errorf("the project has %v", left)
	}
}
