package launch

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// apply marks the programs that this process runs with the returned environment. The mark is also the soft limit on file locks, which
// Linux has not enforced since 2.4.25. The variable is not enough: servers overwrite their environment with a process title, and
// that of a process which protects its memory is unreadable.
func (m mark) apply(env []string) []string {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_LOCKS, &limit) == nil {
		limit.Cur = uint64(m)
		_ = unix.Setrlimit(unix.RLIMIT_LOCKS, &limit) // under a lower hard limit, only the variable counts
	}
	return m.addTo(env)
}

func (m mark) isOn(pid int) (bool, error) {
	limits, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
	if errors.Is(err, os.ErrPermission) {
		return false, err
	}
	if len(limits) == 0 {
		return false, errExited
	}
	if !bytes.Contains(limits, fmt.Appendf(nil, "%-25s %d ", "Max file locks", m)) && !m.isIn(newerEnvironment(pid)) {
		return false, nil
	}
	if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)); err != nil || isZombie(stat) {
		return false, errExited
	}
	return true, nil
}

// newerEnvironment returns a process's environment, unless the process is older than this one and so cannot have the mark.
func newerEnvironment(pid int) (env []byte) {
	if startTick(pid) >= startTick(os.Getpid()) {
		env, _ = os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	}
	return env
}

func startTick(pid int) (tick uint64) {
	const starttime = 19 // among the fields after the command's name
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > starttime {
		tick, _ = strconv.ParseUint(string(fields[starttime]), 10, 64)
	}
	return tick
}

// processes lists the highest IDs first, since those are usually the newest.
func processes() (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	slices.SortFunc(pids, func(a, b int) int { return b - a })
	return pids
}
