//go:build !linux

package envfiles

// IsVolatile is false, since only Linux has tmpfs and overlays.
func IsVolatile(string) bool { return false }
