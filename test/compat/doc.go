// Package compat checks today's hexrd against released ones. The tests have the build tag compat, and `make test-compat` builds
// the released binaries for them.
//
// A test whose name starts with TestStored opens data that a release wrote, and runs once for every release. All other tests run
// only for the last release: mixed clusters, rolling upgrades, rollbacks and old clients.
package compat
