package fault

import (
	"os"
	"runtime/debug"
	"testing"
)

// FailTests exits a test binary, or a build with the tag hexrdfault. A server calls it after it has recovered from a panic, which
// a client's retry would otherwise hide from the test. In a normal build it does nothing.
func FailTests() {
	if enabled || testing.Testing() {
		debug.PrintStack()
		os.Exit(2)
	}
}
