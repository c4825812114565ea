//go:build !linux

package testdisk

import "testing"

// Mount skips the test.
func Mount(t testing.TB, _ string, _ int) {
	t.Helper()
	t.Skip("it needs Linux's tmpfs")
}
