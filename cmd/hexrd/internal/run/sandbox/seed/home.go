package seed

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Backup is the suffix under which a Home keeps the last thing that it replaced at a path.
const Backup = ".replaced"

const maxFile = 16 << 20

// Home is a private home. No link leads its methods out of it, even if a running program adds one meanwhile.
type Home struct {
	Root     *os.Root
	Replaced []string // paths that got a Backup
}

// MakeRoom creates the parents of path. It moves aside links, and whatever else is not of the expected type: fs.ModeDir, or 0 for a file.
func (h *Home) MakeRoom(path string, expected fs.FileMode) error {
	if parent := filepath.Dir(path); parent != "." {
		if err := h.MakeRoom(parent, fs.ModeDir); err != nil {
			return err
		}
		if err := h.Root.MkdirAll(parent, 0o700); err != nil {
			return err
		}
	}
	switch info, err := h.Root.Lstat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil || info.Mode().Type() == expected:
		return err
	}
	h.Replaced = append(h.Replaced, path)
	return errors.Join(h.Root.RemoveAll(path+Backup), h.Root.Rename(path, path+Backup))
}

// Apply merges the user's settings into the home's file, and returns the result. It writes only if a setting changes, since another
// sandbox may be using the file.
func (h *Home) Apply(s *Selection) ([]byte, error) {
	if err := h.MakeRoom(s.Path, 0); err != nil {
		return nil, err
	}
	old, err := h.read(s.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	inside, invalid := s.Format.decode(old)
	text, err := s.Format.encode(s.merge(nil, inside, s.settings))
	if same, _ := s.Format.encode(inside); err != nil || invalid == nil && bytes.Equal(same, text) {
		return text, err
	}
	if len(old) > 0 {
		h.Replaced = append(h.Replaced, s.Path)
		if err := errors.Join(h.Root.RemoveAll(s.Path+Backup), h.write(s.Path+Backup, old)); err != nil {
			return nil, err
		}
	}
	return text, h.write(s.Path, text)
}

func (h *Home) read(path string) ([]byte, error) {
	file, err := h.Root.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, &fs.PathError{Op: "read", Path: path, Err: errors.New("not a regular file of at most 16 MiB")}
	}
	return io.ReadAll(io.LimitReader(file, maxFile))
}

// write replaces a file, so it never writes through a hard link.
func (h *Home) write(path string, text []byte) error {
	temporary := path + "." + rand.Text()
	defer func() { _ = h.Root.Remove(temporary) }()
	if err := h.Root.WriteFile(temporary, text, 0o600); err != nil {
		return err
	}
	return h.Root.Rename(temporary, path)
}
