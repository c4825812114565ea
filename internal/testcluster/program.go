package testcluster

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// Program returns the path of hexrd, built with the tag hexrdfault (see package fault). That is the program in
// HEXRD_TEST_BIN if the variable is set; otherwise the first call builds it into bin/test.
//
// Tests that run with -race and without -short always get a new build with the race detector. It starts several times
// more slowly.
func Program(t testing.TB) string {
	t.Helper()
	path, err := program()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var program = sync.OnceValues(func() (string, error) {
	race := testpace.RaceDetector && !testing.Short()
	path := os.Getenv("HEXRD_TEST_BIN")
	if path == "" || race {
		return build(race)
	}
	if _, err := os.Stat(path); err != nil || !filepath.IsAbs(path) {
		return "", fmt.Errorf("HEXRD_TEST_BIN must be the absolute path of hexrd, not %q", path)
	}
	return path, nil
})

// build always writes to the same place, so that go build links nothing while the source is unchanged.
func build(race bool) (string, error) {
	module, err := exec.Command("go", "env", "GOMOD").Output() //nolint:noctx // it serves all tests, and go test bounds it
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	root := filepath.Dir(strings.TrimSpace(string(module)))
	dir := filepath.Join(root, "bin", "test")
	path := filepath.Join(dir, "hexrd")
	if race {
		path += "-race"
	}
	lock, err := waitForDir(dir) // go test runs several packages at once
	if err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	defer func() { _ = lock.Close() }()
	cmd := exec.Command("go", "build", "-C", root, "-tags", "hexrdfault", fmt.Sprint("-race=", race), "-buildvcs=false", "-o", path, "./cmd/hexrd") //nolint:noctx // as above
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build hexrd: %w: %s", err, out)
	}
	return path, dependOnSource(root)
}

// waitForDir creates a directory, and locks it until the result is closed.
func waitForDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// dependOnSource lists the module's directories. go test notices that, and does not reuse a cached result after a change
// to a package that hexrd imports and the test does not.
func dependOnSource(root string) error {
	return filepath.WalkDir(root, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && (d.Name() == "bin" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		return nil
	})
}
