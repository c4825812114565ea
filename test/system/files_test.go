package system

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestFiles: files follow their secrets, which may come later and go. `hexrd run --file` takes them away again.
func TestFiles(t *testing.T) {
	t.Parallel()
	c, tenant := newTenant(t)
	s := newScript(t, c.Dir)
	agent := tenant + "/reader"
	dir, err := os.MkdirTemp("/dev/shm", "hexrd-files-")
	if err != nil {
		t.Skip("no tmpfs here:", err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	now, later := filepath.Join(dir, "now"), filepath.Join(dir, "later")
	s.input("one").run(agent, 0, "put", "greeting")

	cmd := s.command(t.Context(), agent, binary(t), "files", now+"=greeting", later+"=api/later")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	holds := func(file, want string) {
		t.Helper()
		testcluster.Until(t, "the file to hold "+want, func() bool {
			data, err := os.ReadFile(file)
			return err == nil && string(data) == want
		})
	}
	holds(now, "one")
	if info, err := os.Stat(now); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v: %v", info, err)
	}
	s.input("two").run(agent, 0, "put", "greeting")
	holds(now, "two")
	s.input("three").run(agent, 0, "put", "api/later")
	holds(later, "three")
	s.run(agent, 0, "delete", "greeting")
	testcluster.Until(t, "the file to go with its secret", func() bool { _, err := os.Stat(now); return errors.Is(err, os.ErrNotExist) })
	_ = cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}

	file := filepath.Join(dir, "run")
	if out := s.run(agent, 0, "run", "--file", file+"=api/later", "--", "cat", file).output(); !strings.Contains(out, "three") {
		t.Errorf("the program reads %q", out)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*")); err != nil || len(left) != 1 { // what `hexrd files` wrote
		t.Errorf("files are left: %v", left)
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for want, args := range map[int][]string{
		exitNotFound: {"run", "--file", file + "=nothing", "--", "true"},
		exitUsage:    {"run", "--file", filepath.Join(here, "x") + "=api/later", "--", "true"},
	} {
		s.run(agent, want, args...)
	}
}
