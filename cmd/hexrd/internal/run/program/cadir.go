package program

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
)

// lockGrace is how long a run may take to lock the directory that it has created.
const lockGrace = time.Hour

// caDir holds one run's CA files. It is in the user's state directory, because sandboxes such as Codex's replace /dev/shm, and
// macOS deletes old temporary files. It is on a disk, so it must hold no secret.
type caDir struct {
	path string
	lock io.Closer // tells other runs that this one is alive
}

func openCADir() (*caDir, error) {
	parent := filepath.Join(filepath.Dir(dev.DefaultDir()), "hexrd-run")
	if err := makeOwnDir(parent); err != nil {
		return nil, err
	}
	removeAbandoned(parent)
	path, err := os.MkdirTemp(parent, "")
	if err != nil {
		return nil, err
	}
	lock, err := durable.LockDir(path)
	if err != nil {
		_ = os.Remove(path)
		return nil, err
	}
	return &caDir{path, lock}, nil
}

func (d *caDir) close() {
	_ = os.RemoveAll(d.path)
	_ = d.lock.Close()
}

// makeOwnDir creates a directory and its parents, unless another user could replace the files in it, as with `sudo -E` or HOME=/tmp.
func makeOwnDir(dir string) error {
	if !filepath.IsAbs(dir) {
		return fmt.Errorf("%s is not an absolute path", dir)
	}
	info, err := os.Stat(dir)
	if os.IsNotExist(err) {
		if err := makeOwnDir(filepath.Dir(dir)); err != nil {
			return err
		}
		return os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); !ok || int(stat.Uid) != os.Geteuid() || info.Mode()&0o002 != 0 {
		return fmt.Errorf("other users can write to %s", dir)
	}
	return nil
}

// removeAbandoned removes the directories of runs that could not clean up, for example after a power loss.
func removeAbandoned(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, entry := range entries {
		if info, err := entry.Info(); err != nil || !info.IsDir() || time.Since(info.ModTime()) < lockGrace {
			continue
		}
		path := filepath.Join(parent, entry.Name())
		if lock, err := durable.LockDir(path); err == nil {
			(&caDir{path, lock}).close()
		}
	}
}
