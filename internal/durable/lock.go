package durable

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ErrLocked: another process has locked the file.
var ErrLocked = errors.New("another process has locked it")

// Lock locks a file, and makes it if there is none. Other processes can't lock it until it is closed, or this process ends.
func Lock(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	return lock(f)
}

// LockDir is Lock for a directory that exists.
func LockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	return lock(f)
}

func lock(f *os.File) (*os.File, error) {
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = ErrLocked
		}
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
