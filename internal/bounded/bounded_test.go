package bounded

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestReadFile(t *testing.T) {
	const limit = 1 << 20
	dir := t.TempDir()
	sparse := func(name string, size int64) string {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, size)); err != nil {
			t.Fatal(err)
		}
		return file
	}
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if data, err := ReadFile(sparse("full", limit), limit); err != nil || len(data) != limit {
		t.Errorf("at the limit: %d bytes, %v", len(data), err)
	}
	for file, want := range map[string]string{
		sparse("over", limit+1): "the file is larger than 1 MiB", sparse("huge", 8<<30): "the file is larger than 1 MiB",
		pipe: "not a regular file", "/dev/zero": "not a regular file", dir: "not a regular file", pipe + "2": "no such file or directory",
	} {
		_, err := ReadFile(file, limit)
		if named, ok := errors.AsType[*fs.PathError](err); !ok || named.Path != file || named.Err.Error() != want {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
}

func TestReadAll(t *testing.T) {
	if data, err := ReadAll(strings.NewReader("abc"), 3); err != nil || string(data) != "abc" {
		t.Errorf("at the limit: %q, %v", data, err)
	}
	endless, err := os.Open("/dev/zero")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = endless.Close() }()
	if _, err := ReadAll(endless, 3); !errors.Is(err, ErrTooLarge) || err.Error() != "the file is larger than 3 bytes" {
		t.Errorf("/dev/zero: %v", err)
	}
}
