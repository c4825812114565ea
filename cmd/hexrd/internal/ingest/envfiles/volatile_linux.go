package envfiles

import "golang.org/x/sys/unix"

// IsVolatile reports whether a path is on a file system that a reboot or a container's rebuild empties.
func IsVolatile(path string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(path, &stat) == nil && (stat.Type == unix.TMPFS_MAGIC || stat.Type == unix.OVERLAYFS_SUPER_MAGIC)
}
