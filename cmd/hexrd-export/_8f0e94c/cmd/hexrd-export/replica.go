package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/hexrdev/hexrd/node"
)

// replica is a copy of an old node, with its whole log applied.
type replica struct {
	*node.Node
	end         node.LogEnd
	source, dir string
}

// mostAdvanced returns the node that would win an election. It keeps at most two copies in work at a time.
func mostAdvanced(ctx context.Context, nodes []oldNode, work string) (best *replica, err error) {
	for i, n := range nodes {
		r, err := openReplica(ctx, n, filepath.Join(work, strconv.Itoa(i)))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w. If the directory is damaged, leave it out", n.dir, err), best.close(ctx))
		}
		fmt.Fprintf(os.Stderr, "%s: the log ends at entry %d of term %d\n", n.dir, r.end.Index, r.end.Term)
		if best == nil || r.end.Compare(best.end) > 0 {
			best, r = r, best
		}
		if err := r.close(ctx); err != nil {
			return nil, errors.Join(err, best.close(ctx))
		}
	}
	if !best.Store().Ready() {
		return nil, errors.Join(errors.New("these nodes never held a cluster's data"), best.close(ctx))
	}
	return best, nil
}

func openReplica(ctx context.Context, n oldNode, dir string) (*replica, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	for _, name := range []string{"raft", "store", "snapshots"} {
		from := filepath.Join(n.dir, name)
		if _, err := os.Lstat(from); errors.Is(err, fs.ErrNotExist) {
			continue // Replay says whether the node can do without it
		}
		if err := copyTree(from, filepath.Join(dir, name)); err != nil {
			return nil, fmt.Errorf("copy: %w", err)
		}
	}
	opened, end, err := node.Replay(ctx, dir, n.keys)
	if err != nil {
		return nil, err
	}
	return &replica{opened, end, n.dir, dir}, nil
}

// close removes the copy. r may be nil.
func (r *replica) close(ctx context.Context) error {
	if r == nil {
		return nil
	}
	return errors.Join(r.Close(ctx), os.RemoveAll(r.dir))
}

// copyTree follows symbolic links. os.CopyFS would keep them, and writes to the copy would then reach the original.
func copyTree(from, to string) error {
	info, err := os.Stat(from)
	switch {
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return copyFile(from, to)
	case !info.IsDir():
		return nil
	}
	entries, err := os.ReadDir(from)
	if err == nil {
		err = os.Mkdir(to, 0o700)
	}
	for _, e := range entries {
		if err == nil && e.Name() != "lost+found" {
			err = copyTree(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	return err
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
