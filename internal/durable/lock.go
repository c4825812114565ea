package durable

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// ErrLocked: another process has locked the file.
var ErrLocked = errors.New("another process has locked it")

// Lock locks a file, and makes it if there is none. Other processes can't lock it until it is closed, or this process ends.
func Lock(name string) (io.Closer, error) { return lockFile(name, unix.LOCK_EX) }

// LockShared is Lock, but admits other callers of LockShared.
func LockShared(name string) (io.Closer, error) { return lockFile(name, unix.LOCK_SH) }

func lockFile(name string, how int) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	return lock(f, how)
}

// LockDir is Lock for a directory that exists.
func LockDir(dir string) (io.Closer, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	return lock(f, unix.LOCK_EX)
}

// Await calls Lock or LockDir until nobody else holds the lock, or ctx ends.
func Await(ctx context.Context, take func(string) (io.Closer, error), name string) (io.Closer, error) {
	for {
		l, err := take(name)
		if !errors.Is(err, ErrLocked) {
			return l, err
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
}

func lock(f *os.File, how int) (io.Closer, error) {
	if err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = ErrLocked
		}
		return nil, errors.Join(err, f.Close())
	}
	return locked{f}, nil
}

type locked struct{ f *os.File }

// Close unlocks first: a child process that is just being started has the file open too, and would keep the lock.
func (l locked) Close() error {
	return errors.Join(unix.Flock(int(l.f.Fd()), unix.LOCK_UN), l.f.Close())
}
