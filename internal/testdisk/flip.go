package testdisk

import (
	"errors"
	"os"
	"testing"
)

// FlipBit changes one bit of a file in place, so that its hard links have the damage too. A negative offset counts from the end.
func FlipBit(t testing.TB, name string, offset int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if offset < 0 {
		offset += info.Size()
	}
	b := make([]byte, 1)
	_, readErr := f.ReadAt(b, offset)
	_, writeErr := f.WriteAt([]byte{b[0] ^ 4}, offset)
	if err := errors.Join(readErr, writeErr, f.Close()); err != nil {
		t.Fatal(err)
	}
}
