// Package uncached reads files as the disk has them. The page cache can hide a bad block until the next reboot.
//
// It bypasses the cache and evicts nothing, because that would expose the file's other readers to the damage. Where the system or the
// file system has no direct I/O, it reads through the cache.
package uncached

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// step is the size of each read. Direct I/O needs a buffer that is aligned to the disk's blocks, and Go aligns one this large to a page.
const step = 256 << 10

// Unlimited is the rate of a read that never pauses.
const Unlimited = 1 << 62

// ReadFile reads a file at no more than rate bytes a second.
func ReadFile(ctx context.Context, name string, rate int64) ([]byte, error) {
	content, err := read(ctx, name, direct, rate)
	if errors.Is(err, syscall.EINVAL) {
		return read(ctx, name, 0, rate)
	}
	return content, err
}

func read(ctx context.Context, name string, flag int, rate int64) ([]byte, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|flag, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	content := make([]byte, 0, info.Size()+step)
	for int64(len(content)) < info.Size() {
		next := content[len(content):][:step]
		clear(next) // maps its pages: btrfs silently reads through the cache into a buffer that nobody has touched
		n, err := f.Read(next)
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		content = content[:len(content)+n]
		if !sleep.For(ctx, time.Duration(n)*time.Second/time.Duration(rate)) {
			return nil, ctx.Err()
		}
	}
	return content, nil
}

// Compare fails if the disk's copy of a small file differs from the page cache's. If it succeeds, a check that reads the file in the
// ordinary way also holds for the disk. Nothing may write to the file meanwhile.
func Compare(ctx context.Context, name string) error {
	onDisk, err := ReadFile(ctx, name, Unlimited)
	if err != nil {
		return err
	}
	cached, err := os.ReadFile(name)
	if err == nil && !bytes.Equal(onDisk, cached) {
		return fmt.Errorf("%s differs between the disk and the page cache", name)
	}
	return err
}

// Inconclusive reports whether a failed read says nothing about the file: it was canceled, or the process ran out of something.
func Inconclusive(err error) bool {
	causes := []error{context.Canceled, context.DeadlineExceeded, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}
