package launch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const descriptorDir = "/proc/self/fd"

// watchExit returns a function that blocks until a process has exited, even if its parent has not reaped it yet.
func watchExit(pid int) (await func(), err error) {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return pollExit(pid)
	}
	return func() {
		defer func() { _ = unix.Close(fd) }()
		for {
			if _, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1); !errors.Is(err, unix.EINTR) {
				return
			}
		}
	}, nil
}

// pollExit is watchExit without pidfd_open, which kernels before 5.3 and some sandboxes lack.
func pollExit(pid int) (await func(), err error) {
	stat, err := os.Open(fmt.Sprintf("/proc/%d/stat", pid)) // an open file does not follow a reused PID
	if err != nil {
		if errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
			return func() {}, nil
		}
		return nil, err
	}
	return func() {
		defer func() { _ = stat.Close() }()
		for range time.Tick(50 * time.Millisecond) {
			line, err := io.ReadAll(io.NewSectionReader(stat, 0, 256))
			if err != nil || isZombie(line) {
				return
			}
		}
	}, nil
}

// isZombie reads /proc/PID/stat, which starts with PID (NAME) STATE.
func isZombie(stat []byte) bool {
	return bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" Z"))
}
