package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"golang.org/x/sync/errgroup"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

// branch starts a new archive with the rows that an old archive and the cluster have in common. After a recovery or a restore,
// the cluster's audit lacks the last rows of the old archive. Those are the only record of their accesses, so the old archive
// stays unchanged. The common rows are copied from it, because the nodes may have removed them.
//
// Afterwards the new folder looks like that of an interrupted run, which Write resumes.
func branch(ctx context.Context, c *client.Client, old, f *bucket.Folder, to audit.Checkpoint) error {
	note, err := old.Get(ctx, checkpointFile)
	if err != nil {
		return fmt.Errorf("read the --from archive: %w", err)
	}
	was, err := audit.ReadCheckpoint(note)
	if err != nil {
		return fmt.Errorf("the --from archive: %w", err)
	}
	if was.Cluster != to.Cluster {
		return errors.New("the --from archive belongs to another cluster")
	}
	t, err := readTiles(ctx, old, was.Size)
	if err != nil {
		return err
	}
	shared, err := sharedRows(ctx, c, t, min(was.Size, to.Size))
	if err != nil || shared == 0 {
		return err
	}
	if err := copyFiles(ctx, old, f, t, shared); err != nil {
		return fmt.Errorf("copy the --from archive: %w", err)
	}
	root, err := audit.RootAt(shared, t)
	if err != nil {
		return err
	}
	return f.Put(ctx, progressFile, []byte(audit.Checkpoint{Cluster: to.Cluster, Size: shared, Root: root}.Text()+"\n"))
}

// sharedRows returns how many leading rows the archive and the cluster have in common, rounded down to whole bundles. It does a
// binary search over tree hashes, which nodes keep even for rows that they removed.
func sharedRows(ctx context.Context, c *client.Client, t audit.TileReader, most uint64) (uint64, error) {
	var failed error
	bundles := sort.Search(int(most/audit.TileWidth), func(i int) bool {
		size := uint64(i+1) * audit.TileWidth
		var theirs [][]byte
		err := c.AuditVerify(ctx, &hexrv1.VerifyRequest{From: size, Size: size}, func(h *hexrv1.VerifyHeader) error {
			theirs = h.GetRange()
			return nil
		}, func([]byte) error { return nil })
		if err != nil {
			failed = err
			return true
		}
		ours, err := audit.TreeAt(size, t)
		if err != nil {
			failed = err
			return true
		}
		return !slices.EqualFunc(ours.Hashes(), theirs, bytes.Equal)
	})
	return uint64(bundles) * audit.TileWidth, failed
}

// copyFiles copies what an archive of that size has: whole bundles, which may be sealed, and the tree above them.
func copyFiles(ctx context.Context, old, f *bucket.Folder, t audit.TileReader, size uint64) error {
	all, within := errgroup.WithContext(ctx)
	all.SetLimit(writers)
	copyFile := func(name string) error {
		data, err := old.Get(within, name)
		if err != nil {
			return err
		}
		return f.Put(within, name, data)
	}
	for index := range size / audit.TileWidth {
		for _, folder := range []string{rowBundles, entryBundles} {
			all.Go(func() error { return copyFile(fileName(folder, index, audit.TileWidth)) })
		}
	}
	for level := uint(0); size>>(8*level) > 0; level++ {
		for id := (audit.TileID{Level: level}); id.Width(size) > 0; id.Index++ {
			all.Go(func() error {
				hashes, err := t.Tile(id)
				if err != nil {
					return err
				}
				width := id.Width(size)
				return f.Put(within, fileName(tileFolder(id.Level), id.Index, width), packTile(hashes[:width]))
			})
		}
	}
	return all.Wait()
}
