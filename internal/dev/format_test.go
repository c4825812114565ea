package dev_test

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestOtherFormats: a directory of another version of hexrd is refused with the way forward, and no file changes.
func TestOtherFormats(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"run the hexrd that wrote it": {"dev.lock": "", "dev.json": `{"format": 2}`},
		"`hexrd convert`":             {"dev.lock": "", "dev.json": `{"format": 1, "nodes": [{"id": "n1"}]}`, "nodes/n1/data/raft/log-store": "wal\n"},
	} {
		dir := t.TempDir()
		for name, content := range files {
			name = filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(content), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		before := testcluster.Fingerprint(t, dir)
		_, startErr := dev.Start(t.Context(), dev.Config{Dir: dir})
		_, findErr := dev.FindOrStart(t.Context(), dir, io.Discard)
		for _, err := range []error{startErr, findErr} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		if !maps.Equal(before, testcluster.Fingerprint(t, dir)) {
			t.Errorf("%s: the directory changed", want)
		}
	}
}
