//go:build !linux

package process

import (
	"cmp"
	"errors"
	"os"
)

// hideMemory does nothing: other systems leave it to their users who may debug a process.
func hideMemory() error { return nil }

// lateTimers changes nothing: only Linux has timers that may be late.
func lateTimers() bool { return false }

// InMemory returns errors.ErrUnsupported for any directory that exists: other systems have no tmpfs by default.
func InMemory(dir string) (bool, error) {
	_, err := os.Stat(dir)
	return false, cmp.Or(err, errors.ErrUnsupported)
}
