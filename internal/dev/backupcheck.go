package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	"filippo.io/age"
)

// NodeFiles says where a node's files are.
type NodeFiles struct{ ID, DataDir, KeyFile string }

// Checker opens a node's files, whose formats this package does not know.
type Checker interface {
	// CheckKeys changes nothing, so the node may be running.
	CheckKeys(context.Context, NodeFiles) error
	// CheckData also opens the log and the store, and may change them.
	CheckData(context.Context, NodeFiles) error
}

// checkNodes checks every node, since a dev cluster starts only with all of them.
func checkNodes(ctx context.Context, l Layout, check func(context.Context, NodeFiles) error) error {
	state, err := loadState(l.state())
	for _, n := range state.Nodes {
		if err := check(ctx, NodeFiles{n.ID, l.data(n.ID), l.wrapperKey(n.ID)}); err != nil {
			return fmt.Errorf("node %s: %w", n.ID, err)
		}
	}
	return err
}

// checkCopy restores a backup into a temporary directory, and opens its nodes. That directory is inside the cluster's, which holds the
// same keys already.
func checkCopy(ctx context.Context, dir string, backup io.ReadSeeker, key age.Identity, checker Checker) (err error) {
	starting, err := lockStart(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { _ = starting.Close() }()
	staged := Layout{dir}.staged()
	defer func() { err = errors.Join(err, os.RemoveAll(staged.Dir)) }()
	if _, err := backup.Seek(0, io.SeekStart); err != nil {
		return err
	}
	// scrypt leaves 256 MiB of garbage when it encrypts the copy, and again when it opens it. Each time, the next step can reuse that.
	runtime.GC()
	if err := stage(ctx, staged, backup, key); err != nil {
		return err
	}
	runtime.GC()
	return checkNodes(ctx, staged, checker.CheckData)
}
