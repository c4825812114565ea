//go:build !linux

package system

import (
	"errors"
	"os"
	"testing"
)

func needLinux(t testing.TB, what string) {
	t.Helper()
	t.Skip("it needs Linux for", what)
}

func terminalPair(t *testing.T) (master, slave *os.File) {
	needLinux(t, "/dev/pts")
	return nil, nil
}

func echoes(*os.File) bool { return false }

func yieldProcessors() error { return errors.ErrUnsupported }
