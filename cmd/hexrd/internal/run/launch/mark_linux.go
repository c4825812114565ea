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

// apply marks the programs that this process runs with the returned environment. The mark is the soft limit on file locks, which
// Linux has not enforced since 2.4.25. A variable would not do: servers overwrite their environment with a process title, and
// that of a process which protects its memory is unreadable.
func (m mark) apply(env []string) []string {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_LOCKS, &limit) == nil {
		limit.Cur = uint64(m)
		_ = unix.Setrlimit(unix.RLIMIT_LOCKS, &limit) // under a lower hard limit, descendants are not tracked
	}
	return env
}

func (m mark) isOn(pid int) (bool, error) {
	limits, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
	if errors.Is(err, os.ErrPermission) {
		return false, err
	}
	if len(limits) == 0 {
		return false, errExited
	}
	if !bytes.Contains(limits, fmt.Appendf(nil, "%-25s %d ", "Max file locks", m)) {
		return false, nil
	}
	if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)); err != nil || isZombie(stat) {
		return false, errExited
	}
	return true, nil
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
