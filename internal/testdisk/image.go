package testdisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// MountImage mounts ext4 at dir until the test ends. Its size is as for truncate(1), and only what is written takes up space.
// It returns the file that holds the disk, and skips the test if this user cannot mount one.
func MountImage(t testing.TB, dir, size string) (image string) {
	t.Helper()
	return mountImage(t, dir, size, "mkfs.ext4", "-q", "-m", "0", "-N", "4096", "-E", "lazy_journal_init=1")
}

func mountImage(t testing.TB, dir, size, mkfs string, options ...string) (image string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can mount a file system")
	}
	for _, tool := range []string{mkfs, "mount", "umount", "fsfreeze"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed", tool)
		}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	image = filepath.Join(t.TempDir(), "image")
	Run(t, "truncate", "-s", size, image)
	Run(t, mkfs, append(options, image)...)
	if out, err := command("mount", "-o", "loop", image, dir).CombinedOutput(); err != nil {
		t.Skipf("a file system can't be mounted here: %s", out)
	}
	t.Cleanup(func() {
		_ = command("fsfreeze", "-u", dir).Run() // the test may have frozen it
		Run(t, "umount", "--lazy", dir)
	})
	return image
}

// Run runs a disk tool, and fails the test if the tool fails.
func Run(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
}

func command(name string, args ...string) *exec.Cmd {
	return exec.Command(name, args...) //nolint:noctx // clean-ups run after the test's context is canceled
}
