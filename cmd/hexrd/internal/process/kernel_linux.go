package process

import "golang.org/x/sys/unix"

// hideMemory closes this process to debuggers of its own user, and its files in /proc.
func hideMemory() error { return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) }

// InMemory reports whether a directory is on a file system that has no disk.
func InMemory(dir string) (bool, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return false, err
	}
	return fs.Type == unix.TMPFS_MAGIC || fs.Type == unix.RAMFS_MAGIC, nil
}

const (
	kernelSlack = 50_000  // ns, of a thread that nobody set another for (prctl(2), PR_SET_TIMERSLACK)
	timerSlack  = 500_000 // ns
)

// lateTimers lets timers of this thread, and of those that it begins, fire up to half a millisecond late, and
// reports whether they did not before. While there is work, the runtime's monitor sleeps for 20 us at a time, and
// a processor without work looks for some every 3 us: with the kernel's own slack a node wakes up thousands of
// times a second for these alone. No timer of a node is that precise (decision 8). What a supervisor set
// (systemd's TimerSlackNSec) comes first.
func lateTimers() bool {
	if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || slack != kernelSlack {
		return false
	}
	if unix.Prctl(unix.PR_SET_TIMERSLACK, timerSlack, 0, 0, 0) != nil {
		return false
	}
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	return err == nil && slack == timerSlack // or it would begin again for ever
}
