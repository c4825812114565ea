package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/durable"
)

func TestReplaceTouchesNoOtherFile(t *testing.T) {
	dir := t.TempDir()
	file, taken := filepath.Join(dir, "f"), filepath.Join(dir, "directory")
	if err := errors.Join(durable.Create(file+".new", strings.NewReader("mine")), os.Mkdir(taken, 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []fs.FileMode{0o644, 0o600} {
		err := durable.Replace(file, []byte(mode.String()), mode, durable.SameOwner)
		text, _ := os.ReadFile(file)
		if info, _ := os.Stat(file); err != nil || string(text) != mode.String() || info.Mode() != mode {
			t.Errorf("with %v: %q, %v, %v", mode, text, info, err)
		}
	}
	if durable.Replace(taken, nil, 0o600, durable.SameOwner) == nil {
		t.Error("a file replaced a directory")
	}
	if err := durable.Create(file+".new", strings.NewReader("other")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Create of an existing file: %v", err)
	}
	left, _ := os.ReadDir(dir)
	if text, _ := os.ReadFile(file + ".new"); string(text) != "mine" || len(left) != 3 {
		t.Errorf("f.new has %q, in %v", text, left)
	}
}
