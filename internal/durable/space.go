package durable

import "golang.org/x/sys/unix"

// Space returns how many bytes this process may still write to dir's file system, and that file system's size. Both are 0 if unknown.
func Space(dir string) (free, total uint64) {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0, 0
	}
	return st.Bavail * uint64(st.Bsize), st.Blocks * uint64(st.Bsize)
}
