// Package process is what hexrd asks of the system for its own process: that nobody reads its memory, that it collects
// garbage and wakes up no more often than it must, that a crash tells nothing, and that a service outlasts its log's reader.
package process

import (
	"bytes"
	"fmt"
	"os"
	"os/signal"
	"os/user"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/logqueue"
	"github.com/hexrdev/hexrd/internal/quiet"
)

// Protect keeps keys out of core dumps and of other processes of this
// user: no core file, no file that others may read, and memory that none of them reads.
func Protect() error {
	unix.Umask(0o077)
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return err
	}
	return hideMemory()
}

// CheckUser refuses root on another user's data directory: that user could not open what root writes there, and
// the node would not start again.
func CheckUser(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return nil // without a directory there is no owner
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Uid == 0 {
		return nil
	}
	owner := strconv.FormatUint(uint64(stat.Uid), 10)
	if u, err := user.LookupId(owner); err == nil {
		owner = u.Username
	}
	return fmt.Errorf("%s belongs to the user %s, who could not read files that root writes there: run this as `sudo -u %[2]s hexrd ...`", dir, owner)
}

// fatalSignals are those for which the runtime would print the stacks of all
// goroutines with their arguments, and the registers.
var fatalSignals = []os.Signal{
	syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGTRAP, syscall.SIGSYS, syscall.SIGILL, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGSEGV,
}

// HandleCrashSignals answers those signals with the stacks alone, and ends the process.
// A fault of the process itself stays the runtime's.
func HandleCrashSignals(log *logqueue.Queue) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, fatalSignals...)
	go func() {
		sig := (<-signals).(syscall.Signal)
		var stacks bytes.Buffer // a single write, so that the queue drops no part of it
		_ = quiet.Goroutines(&stacks)
		_, _ = fmt.Fprintf(log, "hexrd: %s: the stacks of all goroutines, without their arguments:\n%s", sig, &stacks)
		log.Flush()
		os.Exit(128 + int(sig))
	}()
}
