package testcluster

import "testing"

// Long leaves a slow test out of `make test` and `make check`. `make test-long` runs it, and so does CI.
// Prefer testpace.Costly, which keeps the race detector.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-long runs it")
	}
}
