package store

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testdisk"
)

// TestFullDisk: a store that can't write says so once, and neither Flush nor Close
// waits for room. With room again it goes on from what was durable.
func TestFullDisk(t *testing.T) {
	disk := t.TempDir()
	testdisk.Mount(t, disk, 8)
	b := newBench(t)
	failed := make(chan error, 2)
	b.reopen(func(c *Config) {
		c.Dir, c.Failed = filepath.Join(disk, "store"), func(err error) { failed <- err }
	})
	if err := b.store.flush(); err != nil {
		t.Fatal(err)
	}
	ballast := filepath.Join(disk, "ballast")
	f, err := os.Create(ballast)
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{1 << 16, 1 << 12} { // until nothing more fits
		for err = nil; err == nil; {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	_ = f.Close()
	b.Do() // an entry without accesses
	if err := b.store.flush(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("flush on a full disk: %v", err)
	}
	if err := b.store.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-failed; !errors.Is(err, syscall.ENOSPC) || len(failed) > 0 {
		t.Fatalf("the store failed with %v, and %d more", err, len(failed))
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	b.reopen(nil)
	if got := b.State().Index; got != 0 {
		t.Fatalf("index %d is there, and was never durable", got)
	}
	b.Index = 0
	b.Do()
	if err := b.store.flush(); err != nil {
		t.Fatal(err)
	}
}
