package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"sync/atomic"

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
func branch(ctx context.Context, c *client.Client, old, f *bucket.Folder, to audit.Checkpoint, log *slog.Logger) error {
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
	common := audit.Checkpoint{Cluster: to.Cluster, Size: shared}
	if common.Root, err = audit.RootAt(shared, t); err != nil { // from the hashes that the cluster has confirmed
		return err
	}
	encrypted, err := copyFiles(ctx, t, f, common)
	if err != nil {
		return fmt.Errorf("copy the --from archive: %w. Restore a damaged file from its earlier version, or omit --from if the nodes still have all rows", err)
	}
	if encrypted > 0 {
		log.Warn("copied encrypted rows, which the archiver cannot verify; check the new archive with `hexrd audit verify --archive` and a reader's --identity", "bundles", encrypted)
	}
	return f.Put(ctx, progressFile, []byte(common.Text()+"\n"))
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

// copyFiles copies the whole bundles up to a checkpoint, and the tree above them. It verifies all of them against that checkpoint,
// except encrypted bundles, which it counts.
func copyFiles(ctx context.Context, t tiles, f *bucket.Folder, common audit.Checkpoint) (encrypted uint64, err error) {
	all, within := errgroup.WithContext(ctx)
	all.SetLimit(writers)
	var unverified atomic.Uint64
	copyBundles := func(index uint64) error {
		leaves, err := t.provenLeaves(index, common)
		if err != nil {
			return err
		}
		for _, folder := range []string{rowBundles, entryBundles} {
			b, err := t.readBundle(within, folder, index)
			if err != nil {
				return err
			}
			if folder == rowBundles && bytes.HasPrefix(b.data, sealedPrefix) {
				unverified.Add(1)
			} else if _, err := b.verify(leaves); err != nil {
				return err
			}
			if err := f.Put(within, b.name(), b.data); err != nil {
				return err
			}
		}
		return nil
	}
	size := common.Size
	for index := uint64(0); index < size/audit.TileWidth && within.Err() == nil; index++ {
		all.Go(func() error { return copyBundles(index) })
	}
	for level := uint(0); size>>(8*level) > 0; level++ {
		for id := (audit.TileID{Level: level}); id.Width(size) > 0 && within.Err() == nil; id.Index++ {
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
	err = cmp.Or(all.Wait(), ctx.Err())
	return unverified.Load(), err
}
