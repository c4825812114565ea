package testdisk

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"
)

// Mount mounts a file system of mib MiB at dir until the test ends. It skips the test if this user cannot mount one.
func Mount(t testing.TB, dir string, mib int) {
	t.Helper()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		t.Skipf("a small file system is needed, and only root may mount one: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}
