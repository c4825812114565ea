//go:build !linux

package launch

import (
	"errors"

	"golang.org/x/sys/unix"
)

const descriptorDir = "/dev/fd"

// watchExit returns a function that blocks until a process has exited, even if its parent has not reaped it yet.
func watchExit(pid int) (await func(), err error) {
	queue, err := unix.Kqueue()
	if err != nil {
		return nil, err
	}
	events := []unix.Kevent_t{{Fflags: unix.NOTE_EXIT}}
	unix.SetKevent(&events[0], pid, unix.EVFILT_PROC, unix.EV_ADD|unix.EV_ONESHOT)
	switch _, err := unix.Kevent(queue, events, nil, nil); {
	case errors.Is(err, unix.ESRCH):
		return func() {}, unix.Close(queue)
	case err != nil:
		return nil, errors.Join(err, unix.Close(queue))
	}
	return func() {
		defer func() { _ = unix.Close(queue) }()
		for {
			if _, err := unix.Kevent(queue, nil, events, nil); !errors.Is(err, unix.EINTR) {
				return
			}
		}
	}, nil
}
