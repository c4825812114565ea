package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// ErrRunning: another `hexrd dev` holds the directory.
var ErrRunning = errors.New("a dev cluster is already running in this directory: stop it with `hexrd dev stop`, or use another --dir")

// lockDir keeps a second supervisor out until the lock is closed. It waits for the brief shared locks of IsRunning.
func lockDir(dir string) (io.Closer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for {
		lock, err := durable.Lock(Layout{dir}.lock())
		switch {
		case err == nil:
			return lock, nil
		case !errors.Is(err, durable.ErrLocked):
			return nil, fmt.Errorf("lock the dev directory: %w", err)
		case IsRunning(dir) || !sleep.For(ctx, time.Millisecond):
			return nil, ErrRunning
		}
	}
}

// lockStart makes FindOrStart wait until the lock is closed.
func lockStart(ctx context.Context, dir string) (io.Closer, error) {
	lock, err := durable.Await(ctx, durable.Lock, Layout{dir}.startLock())
	if err != nil {
		return nil, fmt.Errorf("wait for the command that is starting, backing up or restoring the dev cluster: %w", err)
	}
	return lock, nil
}

// IsRunning reports whether a supervisor holds the directory. Its cluster may still be starting.
func IsRunning(dir string) bool {
	file, err := os.Open(Layout{dir}.lock())
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	return errors.Is(unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// AwaitStop waits until no supervisor holds the directory.
func AwaitStop(ctx context.Context, dir string) error {
	for IsRunning(dir) {
		if !sleep.For(ctx, pollInterval) {
			return fmt.Errorf("the dev cluster in %s is still running: %w", dir, ctx.Err())
		}
	}
	return nil
}
