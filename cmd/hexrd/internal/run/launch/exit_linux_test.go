package launch

import (
	"errors"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

// TestWatchExit: the wait ends with the process, not with its exec, and not only once it is reaped. A parent that first
// reads standard error to its end would otherwise wait for the sidecar for ever.
func TestWatchExit(t *testing.T) {
	for name, watch := range map[string]func(int) (func(), error){"pidfd": watchExit, "polling": pollExit} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "read line; exec sleep 0.2")
		in, err := cmd.StdinPipe()
		if err = errors.Join(err, cmd.Start()); err != nil {
			t.Fatal(err)
		}
		await, err := watch(cmd.Process.Pid)
		if err = errors.Join(err, in.Close()); err != nil {
			t.Fatal(err)
		}
		await()
		if pid, err := unix.Wait4(cmd.Process.Pid, nil, unix.WNOHANG, nil); pid != cmd.Process.Pid {
			t.Errorf("%s: the process is still running: %v", name, err)
		}
		if await, err = watch(cmd.Process.Pid); err != nil {
			t.Fatalf("%s: a process that is gone: %v", name, err)
		}
		await()
	}
}
