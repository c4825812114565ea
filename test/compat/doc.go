// Package compat checks today's hexrd against a released one: its public surface, its stored data, its programs, and a rolling
// upgrade. The tests have the build tag compat. `make test-compat` builds the released binaries, and runs the tests for each.
package compat
