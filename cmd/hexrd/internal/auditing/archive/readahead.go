package archive

import (
	"context"
	"iter"
	"sync"

	"github.com/hexrdev/hexrd/audit"
)

// A bucket takes tens of milliseconds for each file, so a long scan reads several bundles at once. It cannot know when its
// consumer will stop, so it starts with one at a time. A query that needs up to four bundles reads no others, and a longer
// one reads at most a quarter more than it needs.
const (
	maxBundlesAhead  = 31 // beyond the one that the consumer waits for
	bundlesPerGrowth = 4  // the scan reads one more bundle ahead each time that it has yielded this many
)

// bundleReader returns the proven rows or entries of one bundle. It must be safe for concurrent use.
type bundleReader func(ctx context.Context, index uint64) ([][]byte, error)

// readAhead iterates over the bundles from the index first on, in order, and stops after the first error. When the iteration
// returns, it has cancelled and awaited the reads that are left.
func (a *Archive) readAhead(ctx context.Context, first uint64, read bundleReader) iter.Seq2[[][]byte, error] {
	type result struct {
		items [][]byte
		err   error
	}
	return func(yield func([][]byte, error) bool) {
		var reading sync.WaitGroup
		defer reading.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		var pending []chan result // of the bundles from index to before next
		end := (a.Size + audit.TileWidth - 1) / audit.TileWidth
		for index, next := first, first; index < end; index++ {
			ahead := min((index-first)/bundlesPerGrowth, maxBundlesAhead)
			for ; next < end && next <= index+ahead; next++ {
				bundle, done := next, make(chan result, 1)
				pending = append(pending, done)
				reading.Go(func() {
					items, err := read(ctx, bundle)
					done <- result{items, err}
				})
			}
			oldest := <-pending[0]
			pending = pending[1:]
			if !yield(oldest.items, oldest.err) || oldest.err != nil {
				return
			}
		}
	}
}

// within returns the same tiles, with reads that stop when ctx is done.
func (t tiles) within(ctx context.Context) tiles {
	t.ctx = ctx
	return t
}
