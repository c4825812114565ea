package process

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

// init keeps the main goroutine on the first thread; only an init function can. Linux stores the signal for a parent's
// death in that thread alone. If Reexec ran on another one, a node would outlive a `hexrd dev` that was killed.
func init() { runtime.LockOSThread() }

// Reexec starts this program again, as the same process, where it needs what
// the runtime takes only as it starts. It does not return then.
func Reexec() error {
	runtime.LockOSThread() // it is this thread that goes on
	defer runtime.UnlockOSThread()
	env, quieter := plainTraceback(os.Environ())
	if !lateTimers() && !quieter {
		return nil
	}
	self, err := os.Executable()
	if err == nil {
		err = syscall.Exec(self, os.Args, env)
	}
	if quieter {
		return fmt.Errorf("unset %s and restart: %w", traceback, err)
	}
	return nil // it runs as well, but wakes up more often
}

const traceback = "GOTRACEBACK"

// plainTraceback is an environment that does not ask for more than the stack that
// failed, and whether the one given does: a trace prints arguments as words of
// memory, and a core dump has all of it. The runtime takes no lower level once it
// runs.
func plainTraceback(env []string) (plain []string, changed bool) {
	switch os.Getenv(traceback) {
	case "", "none", "0", "single":
		return env, false
	}
	return slices.DeleteFunc(env, func(e string) bool { return strings.HasPrefix(e, traceback+"=") }), true
}
