// Package bounded reads whole files and streams up to a limit. A wrong path, such as that of a disk image or /dev/zero, then
// gives an error instead of taking all memory.
package bounded

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// StateFile is the limit, in bytes, for the files in which hexrd keeps its own state. Most have less than a kilobyte. The largest
// have a record for each secret of an agent.
const StateFile = 64 << 20

// ErrTooLarge is wrapped by the error for input beyond the limit.
var ErrTooLarge = errors.New("the file is larger")

// ReadAll returns all of r, if that is at most limit bytes.
func ReadAll(r io.Reader, limit int64) ([]byte, error) { return read(r, 0, limit) }

// ReadFile returns a regular file of at most limit bytes. It leaves no other copy in memory, so the caller can clear a key. Every
// error is an *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	size, err := RegularSize(path)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	data, err := read(f, size, limit)
	if errors.Is(err, ErrTooLarge) {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return data, err
}

// RegularSize returns a file's size. It fails for anything but a regular file, since merely opening a pipe can block forever.
// It leaves other failures to whoever opens the file next, and returns 0 for them.
func RegularSize(path string) (int64, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return 0, nil
	case !info.Mode().IsRegular():
		return 0, &fs.PathError{Op: "read", Path: path, Err: errors.New("not a regular file")}
	default:
		return info.Size(), nil
	}
}

// read does not rely on the expected size, since a file can grow, and those in /proc claim to be empty.
func read(r io.Reader, expected, limit int64) ([]byte, error) {
	if expected > limit {
		return nil, tooLarge(limit)
	}
	data := bytes.NewBuffer(make([]byte, 0, expected+bytes.MinRead))
	switch size, err := data.ReadFrom(io.LimitReader(r, limit+1)); {
	case err != nil:
		return nil, err
	case size > limit:
		return nil, tooLarge(limit)
	}
	return data.Bytes(), nil
}

func tooLarge(limit int64) error {
	if limit%(1<<20) == 0 {
		return fmt.Errorf("%w than %d MiB", ErrTooLarge, limit>>20)
	}
	return fmt.Errorf("%w than %d bytes", ErrTooLarge, limit)
}
