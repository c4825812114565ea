//go:build !linux

package install

// asUser keeps the caller's rights. Without systemd only a dry run is possible, which copies nothing.
func asUser(_ int, do func()) error {
	do()
	return nil
}
