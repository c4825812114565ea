package dev

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
)

// CheckRestore refuses a directory with other files under a cluster's names, and unless replace is set, one with a cluster.
func CheckRestore(dir string, replace bool) error {
	if HasCluster(dir) && !replace {
		return fmt.Errorf("%s already has a dev cluster: add --replace, which stops it and moves it aside, or use another --dir", dir)
	}
	return CheckDir(dir)
}

// MoveHome changes the projects of the cluster in dir from one home directory to another.
type MoveHome func(ctx context.Context, dir, from, to string) error

// Restore fills dir from a backup. It touches an existing cluster only after it has read the whole backup, and returns the
// directory that it moved that cluster to.
func Restore(ctx context.Context, dir string, in io.Reader, replace bool, moveHome MoveHome, keys ...age.Identity) (movedTo string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	starting, err := lockStart(ctx, dir)
	if err != nil {
		return "", err
	}
	defer func() { _ = starting.Close() }()
	staged := Layout{dir}.staged()
	if err := CheckRestore(dir, replace); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(staged.Dir)) }()
	if err := stage(ctx, staged, in, keys...); err != nil {
		return "", fmt.Errorf("%w. Nothing was changed", err)
	}
	home, err := bounded.ReadFile(filepath.Join(staged.Dir, homeEntry), bounded.StateFile)
	if err == nil {
		err = moveHome(ctx, staged.Dir, string(home), realHome())
	}
	if err != nil {
		return "", fmt.Errorf("%w. Nothing was changed", err)
	}
	if replace && IsRunning(dir) {
		if err := Stop(ctx, dir); err != nil {
			return "", err
		}
	}
	lock, err := lockDir(dir)
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }()
	if HasCluster(dir) {
		if movedTo, err = moveAside(Layout{dir}); err != nil {
			return movedTo, err
		}
	}
	return movedTo, moveInto(dir, staged.portable())
}

// stage turns a backup into a cluster for this machine, in a new directory.
func stage(ctx context.Context, l Layout, in io.Reader, keys ...age.Identity) error {
	if err := cmp.Or(os.RemoveAll(l.Dir), os.Mkdir(l.Dir, 0o700)); err != nil { // a killed command leaves it
		return err
	}
	in, err := age.Decrypt(in, keys...)
	if err == nil {
		in, err = gzip.NewReader(in)
	}
	if err == nil {
		err = unpack(ctx, in, l.Dir)
	}
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return errors.New("the passphrase is wrong")
	case errors.As(err, new(*fs.PathError)) || ctx.Err() != nil:
		return cmp.Or(err, ctx.Err())
	case err != nil || !exists(l.state()): // age's error would quote the file, which may be a .env
		return errors.New("the file is truncated or damaged, or `hexrd dev backup` did not write it")
	}
	if err := checkFormat(l); err != nil {
		return err
	}
	return relocate(ctx, l)
}

// relocate gives the nodes ports that are free here.
func relocate(ctx context.Context, l Layout) error {
	state, err := loadState(l.state())
	if err != nil {
		return err
	}
	ports := NewPorts()
	for i := range state.Nodes {
		if state.Nodes[i].Address, err = ports.Free(ctx); err != nil {
			return err
		}
	}
	return state.save(l.state())
}

// moveAside moves a stopped cluster into a new subdirectory, where it can run again.
func moveAside(l Layout) (string, error) {
	dir, err := os.MkdirTemp(l.Dir, "replaced-"+time.Now().Format(time.DateOnly)+"-")
	if err != nil {
		return "", err
	}
	if err := durable.WriteFile(Layout{dir}.lock(), nil); err != nil {
		return "", err
	}
	return dir, moveInto(dir, l.contents())
}

// moveInto skips the files that don't exist.
func moveInto(dir string, files []string) error {
	for _, file := range files {
		if err := os.Rename(file, filepath.Join(dir, filepath.Base(file))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return durable.SyncDir(dir)
}
