package archive

import (
	"context"
	"fmt"
	"iter"

	"github.com/hexrdev/hexrd/audit"
)

// FirstSince returns the index of the first row at or after a time, in Unix nanoseconds. It returns Size if there is none.
//
// It does a binary search, and proves each row before it uses the row's time, so a changed file cannot mislead it. But it assumes
// that the signed rows are in the order of time. Only a verification of all rows shows that they are.
func (a *Archive) FirstSince(ctx context.Context, since int64) (uint64, error) {
	if since == 0 || a.Size == 0 {
		return 0, nil
	}
	bundle, err := a.firstBundle(ctx, since)
	if err != nil {
		return 0, err
	}
	rows, err := a.bundle(ctx, bundle)
	if err != nil {
		return 0, err
	}
	index := bundle * audit.TileWidth // counted, because a row's own index is not verified yet
	for _, encoded := range rows {
		row, err := audit.DecodeRow(encoded)
		if err != nil {
			return 0, err
		}
		if row.Time >= since {
			break
		}
		index++
	}
	return index, nil
}

// RowsFrom iterates over all rows from an index on, which must be at most Size. Unlike Rows, it skips no row for its time, so a
// verifier sees those that are out of order.
func (a *Archive) RowsFrom(ctx context.Context, first uint64) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		skip := first % audit.TileWidth
		for rows, err := range a.readAhead(ctx, first/audit.TileWidth, a.bundle) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, row := range rows[skip:] {
				if !yield(row, nil) {
					return
				}
			}
			skip = 0
		}
	}
}

// TreeAt returns the tree of the first size rows, from the tiles. Its hashes are unproven until the later rows lead from them to
// the signed root.
func (a *Archive) TreeAt(ctx context.Context, size uint64) (*audit.Tree, error) {
	return audit.TreeAt(size, a.tiles.within(ctx))
}

// VerifyExtends proves from the tiles that the signed tree begins with the tree of an earlier checkpoint. It reads no row.
//
// Computing the earlier root from the tiles would prove nothing. A forger could leave the old tiles in place, and sign a tree that
// does not contain them.
func (a *Archive) VerifyExtends(ctx context.Context, earlier audit.Checkpoint) error {
	used := &usedTiles{tiles: a.tiles.within(ctx)}
	proof, err := audit.ConsistencyProof(earlier.Size, a.Size, used)
	if err != nil {
		return err
	}
	if err := audit.VerifyConsistency(earlier.Size, a.Size, proof, earlier.Root, a.Root); err != nil {
		return fmt.Errorf("%w: the archive has another history, or one of its files %s was changed", err, used)
	}
	return nil
}
