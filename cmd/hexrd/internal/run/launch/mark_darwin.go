package launch

import (
	"bytes"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
)

// markEnv holds the mark, since macOS does not show another process's limits.
const markEnv = "HEXRD_RUN_MARK"

// apply marks the programs that this process runs with the returned environment.
func (m mark) apply(env []string) []string {
	return environ.List(env).With(map[string]string{markEnv: fmt.Sprint(m)})
}

func (m mark) isOn(pid int) (bool, error) {
	start, err := unix.SysctlRaw("kern.procargs2", pid) // its arguments and environment; a zombie has none
	if err != nil {
		return false, errExited
	}
	return bytes.Contains(start, fmt.Appendf(nil, "\x00%s=%d\x00", markEnv, m)), nil
}

func processes() (pids []int) {
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for i := range all {
		pids = append(pids, int(all[i].Proc.P_pid))
	}
	return pids
}
