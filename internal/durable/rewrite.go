package durable

import (
	"bytes"
	"errors"
	"io"
	"os"
)

// Rewrite writes a file's contents again, in place, and syncs them. After a failed fsync the kernel marks pages as clean that
// never reached the disk. Programs can read them, even after a restart, until a power cut loses them. So call Rewrite before you
// take over a file that another process wrote in place. Nothing else may write to the file meanwhile.
func Rewrite(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(rewrite(f), f.Sync(), f.Close())
}

func rewrite(f *os.File) error {
	data, zeros := make([]byte, 1<<16), make([]byte, 1<<16)
	for at := int64(0); ; at += int64(len(data)) {
		n, err := f.ReadAt(data, at)
		if !bytes.Equal(data[:n], zeros[:n]) { // what was allocated and never written stays as it is
			if _, err := f.WriteAt(data[:n], at); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
