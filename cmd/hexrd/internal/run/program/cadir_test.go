package program

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestCAFilesLastAsLongAsTheirRun(t *testing.T) {
	state := t.TempDir()
	t.Setenv("XDG_STATE_HOME", state)
	running := startProxy(t, map[string]string{}, io.Discard)
	dir, abandoned := filepath.Dir(running.Vars["SSL_CERT_FILE"]), filepath.Join(state, "hexrd-run", "abandoned")
	old := time.Now().AddDate(0, -1, 0)
	if err := errors.Join(os.Mkdir(abandoned, 0o700), os.Chtimes(abandoned, old, old), os.Chtimes(dir, old, old)); err != nil {
		t.Fatal(err)
	}
	startProxy(t, map[string]string{}, io.Discard).Close()
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 || !strings.HasPrefix(dir, state) {
		t.Errorf("%s: %v, %v", dir, info, err)
	}
	running.Close()
	if left, err := os.ReadDir(filepath.Dir(abandoned)); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestProxyWithoutAPrivateHome(t *testing.T) {
	shared := t.TempDir()
	if err := os.Chmod(shared, 0o777); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_STATE_HOME", "")
	for _, home := range []string{shared, os.DevNull, "relative"} {
		t.Setenv("HOME", home)
		file := startProxy(t, map[string]string{}, io.Discard).Vars["SSL_CERT_FILE"]
		if _, err := os.Stat(file); err != nil || strings.HasPrefix(file, home) {
			t.Errorf("HOME=%s: %s, %v", home, file, err)
		}
	}
}

func startProxy(t *testing.T, stored map[string]string, log io.Writer) *front {
	t.Helper()
	f := newTestFront(t, stored, log)
	t.Cleanup(f.Close)
	if err := f.becomeProxy(); err != nil {
		t.Fatal(err)
	}
	return f
}
