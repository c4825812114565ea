package install

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/internal/textfile"
)

// contents are the files of a directory, by name.
type contents struct {
	info   fs.FileInfo // of the directory
	files  map[string][]byte
	unread map[string]error
}

// readFiles reads a directory with its owner's rights. Otherwise the owner could have root copy any file, by linking to it.
func readFiles(name string) (contents, error) {
	c := contents{files: map[string][]byte{}, unread: map[string]error{}}
	dir, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return c, err
	}
	defer func() { _ = dir.Close() }()
	if c.info, err = dir.Stat(); err != nil {
		return c, err
	}
	entries, err := dir.ReadDir(0)
	if err != nil {
		return c, err
	}
	read := func() {
		for _, entry := range entries {
			if text, err := readIn(dir, entry.Name()); err == nil {
				c.files[entry.Name()] = text
			} else if !entry.IsDir() {
				c.unread[entry.Name()] = fmt.Errorf("%s: %w", filepath.Join(name, entry.Name()), err)
			}
		}
	}
	if owner := int(c.info.Sys().(*syscall.Stat_t).Uid); os.Geteuid() == 0 && owner != 0 {
		return c, asUser(owner, read)
	}
	read()
	return c, nil
}

// readIn opens a file relative to its directory, whose owner may be unable to enter the parents, such as /root.
func readIn(dir *os.File, name string) ([]byte, error) {
	fd, err := unix.Openat(int(dir.Fd()), name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() == 0 {
		return nil, errors.New("the directory's owner can't read this file: remove it, or give that user a copy if it belongs there")
	}
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), name)
	defer func() { _ = f.Close() }()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	return textfile.ReadAll(f)
}
