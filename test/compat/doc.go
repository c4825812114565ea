// Package compat checks today's hexrd against the released one: its public surface, its stored data, and a rolling
// upgrade. The tests have the build tag compat. Run them with `make test-compat`, which builds the released binaries.
package compat
