package testcluster

import "testing"

// Long leaves a slow test out of `make test`, which people wait for. `make test-long` runs it, and so does CI.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-long runs it")
	}
}
