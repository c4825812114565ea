//go:build !linux

package process

import "os"

// hideMemory does nothing: other systems leave it to their users who may debug a process.
func hideMemory() error { return nil }

// lateTimers changes nothing: only Linux has timers that may be late.
func lateTimers() bool { return false }

// InMemory takes any directory: other systems have no tmpfs by default.
func InMemory(dir string) (bool, error) {
	_, err := os.Stat(dir)
	return true, err
}
