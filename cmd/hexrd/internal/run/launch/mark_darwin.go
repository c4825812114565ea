package launch

import "golang.org/x/sys/unix"

// apply marks the programs that this process runs with the returned environment.
func (m mark) apply(env []string) []string { return m.addTo(env) }

func (m mark) isOn(pid int) (bool, error) {
	start, err := unix.SysctlRaw("kern.procargs2", pid) // its arguments and environment; a zombie has none
	if err != nil {
		return false, errExited
	}
	return m.isIn(start), nil
}

func processes() (pids []int) {
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for i := range all {
		pids = append(pids, int(all[i].Proc.P_pid))
	}
	return pids
}
