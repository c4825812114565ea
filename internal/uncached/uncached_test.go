package uncached

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/testdisk"
)

// TestDamageBelowThePageCache flips a bit in the image of a mounted file system.
func TestDamageBelowThePageCache(t *testing.T) {
	dir := t.TempDir()
	image := testdisk.MountImage(t, dir, "16M")
	name, content := filepath.Join(dir, "file"), append(make([]byte, step+100), "the end"...)
	if err := durable.WriteFile(name, content); err != nil {
		t.Fatal(err)
	}
	if err := Compare(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	disk, err := os.ReadFile(image)
	if err != nil {
		t.Fatal(err)
	}
	testdisk.FlipBit(t, image, int64(bytes.Index(disk, []byte("the end"))))
	if got, err := ReadFile(t.Context(), name, Unlimited); err != nil || !bytes.HasSuffix(got, []byte("phe end")) {
		t.Errorf("the read missed the damage: %v", err)
	}
	if err := Compare(t.Context(), name); err == nil || Inconclusive(err) {
		t.Errorf("the page cache no longer has the good copy: %v", err)
	}
}

// TestDamageOnBtrfs: btrfs reads through the cache if the buffer's pages are not mapped, as after the runtime has returned them.
func TestDamageOnBtrfs(t *testing.T) {
	dir := t.TempDir()
	image := testdisk.MountBtrfs(t, dir)
	name := filepath.Join(dir, "file")
	if err := durable.WriteFile(name, append(make([]byte, 16*step), "the end"...)); err != nil {
		t.Fatal(err)
	}
	testdisk.BreakSector(t, image, name, 16*step)
	debug.FreeOSMemory()
	if _, err := ReadFile(t.Context(), name, Unlimited); !errors.Is(err, syscall.EIO) {
		t.Errorf("the read missed the damage: %v", err)
	}
}

func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name, content := filepath.Join(t.TempDir(), "file"), bytes.Repeat([]byte("12345"), step/2)
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		got, err := ReadFile(t.Context(), name, step)
		if took := time.Since(began); err != nil || !bytes.Equal(got, content) || took != 2500*time.Millisecond {
			t.Errorf("read %d of %d bytes in %s: %v", len(got), len(content), took, err)
		}
	})
}
