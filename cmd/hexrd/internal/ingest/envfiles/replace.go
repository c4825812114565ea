package envfiles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Lock waits until no other import or restore runs in the dev cluster. Two at once could give a file the other's placeholders.
func Lock(ctx context.Context, devDir string) (io.Closer, error) {
	return durable.Await(ctx, durable.Lock, filepath.Join(devDir, "import.lock"))
}

// Replace replaces a file atomically, or the one that it links to. It fails if the file no longer holds before.
func Replace(file string, before, after []byte) error {
	file = dev.RealPath(file)
	defer func() { _ = os.Remove(file + durable.Unfinished) }()
	if err := stage(file, after); err != nil {
		return err
	}
	fault.Point("rewrite-staged")
	if now, err := bounded.ReadFile(file, textfile.MaxSize); err != nil || !bytes.Equal(now, before) {
		return dotenv.ErrChanged
	}
	if err := os.Rename(file+durable.Unfinished, file); err != nil {
		return err
	}
	fault.Point("rewrite-replaced")
	return durable.SyncDir(filepath.Dir(file))
}

func stage(file string, data []byte) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	_ = os.Remove(file + durable.Unfinished) // a killed process may have left it
	return createLike(info, file+durable.Unfinished, data)
}

// createLike writes a new file with another's owner, group and mode.
func createLike(other fs.FileInfo, name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if stat, ok := other.Sys().(*syscall.Stat_t); ok {
		err = f.Chown(int(stat.Uid), int(stat.Gid))
	}
	if err == nil {
		_, err = f.Write(data)
	}
	return errors.Join(err, f.Chmod(other.Mode().Perm()), f.Sync(), f.Close())
}

// CheckReplaceable fails for a file whose keys Replace could not take away.
func CheckReplaceable(file string) error {
	file = dev.RealPath(file)
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Nlink > 1 {
		return errors.New("it has another hard link, which would keep the real keys: make that a symbolic link")
	}
	defer func() { _ = os.Remove(file + durable.Unfinished) }()
	if err := stage(file, nil); err != nil {
		return fmt.Errorf("hexrd cannot write a file like it beside it: %w", err)
	}
	return nil
}
