package testdisk

import (
	"bytes"
	"os"
	"testing"
)

// MountBtrfs is MountImage with btrfs. That has checksums, so it can simulate a disk with a bad sector: see BreakSector.
func MountBtrfs(t testing.TB, dir string) (image string) {
	t.Helper()
	return mountImage(t, dir, "32M", "mkfs.btrfs", "-q", "--mixed", "-d", "single", "-m", "single")
}

// BreakSector makes reads of one sector of a file fail with EIO, once that has left the page cache. The file must be on the image
// from MountBtrfs. Other sectors with the same content break too.
func BreakSector(t testing.TB, image, file string, offset int64) {
	t.Helper()
	Run(t, "sync", "-f", file)
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	disk, err := os.ReadFile(image)
	if err != nil {
		t.Fatal(err)
	}
	const sector = 4096
	start := offset - offset%sector
	wanted, broken := content[start:min(start+sector, int64(len(content)))], false
	for at := 0; at < len(disk); at += sector {
		if bytes.HasPrefix(disk[at:], wanted) {
			FlipBit(t, image, int64(at))
			broken = true
		}
	}
	if !broken {
		t.Fatalf("the image has no sector for offset %d of %s", offset, file)
	}
}

// Evict removes a file from the page cache.
func Evict(t testing.TB, file string) {
	t.Helper()
	Run(t, "dd", "if="+file, "iflag=nocache", "count=0")
}
