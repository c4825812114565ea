package store

import (
	"context"
	"slices"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/seal"
)

const (
	runRows  = 16 << 10 // audit rows of a run
	runBlock = 128      // postings of a block of it
)

// index finds the audit rows of a caller or of a path. Each audit row has a posting of its
// caller, and one of its path. The postings of runRows rows are sorted and written together,
// as a run: as rows of their own, at random places, they would keep a large store's disk
// busy with compactions.
//
// A query looks into each run. With 10,000,000 audit rows those are 610, and the rows of a
// path that was asked for a hundred times are found in some 30 ms. For far more rows,
// runs would have to be merged into longer ones.
type index struct {
	rows    uint64    // of a run
	block   int       // postings of a block
	first   uint64    // of the rows that no run holds yet
	filling []posting // of those
}

// add a row, and write the run that it fills.
func (x *index) add(w *writer, row *audit.Row) {
	x.note(w.codec.keys, row)
	if row.Index+1-x.first == x.rows {
		x.write(w)
	}
}

func (x *index) write(w *writer) {
	slices.SortFunc(x.filling, posting.compare)
	for block := range slices.Chunk(x.filling, x.block) {
		w.Set(tableRun, blockKey(x.first, block[0]), packPostings(x.first, block))
	}
	x.first, x.filling = x.first+x.rows, x.filling[:0]
}

func (x *index) note(keys *seal.Keyring, row *audit.Row) {
	x.filling = append(x.filling, posting{postingKey(keys, postedCaller, row.Caller), row.Index})
	if row.TakenFor != "" && row.TakenFor != row.Caller {
		x.filling = append(x.filling, posting{postingKey(keys, postedCaller, row.TakenFor), row.Index})
	}
	if row.Path != "" {
		x.filling = append(x.filling, posting{postingKey(keys, postedPath, row.Path), row.Index})
	}
}

// openIndex is the index of a store that holds size rows: it reads those that no run holds.
func openIndex(b *blocks, rows uint64, block int, size uint64) (*index, error) {
	x := &index{rows: rows, block: block, first: size - size%rows}
	for i := x.first; i < size; i++ {
		row, err := b.decoded(i)
		if err != nil {
			return nil, err
		}
		x.note(b.r.codec.keys, &row)
	}
	return x, nil
}

// keyRows are the audit rows of one key, as the index has them at one moment.
type keyRows struct {
	runs
	key         uint64
	rows, first uint64
	filling     []uint64
}

// rowsOf a key. The caller closes them.
func (x *index) rowsOf(key uint64, r reader) (*keyRows, error) {
	k := &keyRows{key: key, rows: x.rows, first: x.first}
	for _, p := range x.filling {
		if p.key == key {
			k.filling = append(k.filling, p.row)
		}
	}
	var err error
	k.runs, err = readRuns(r)
	return k, err
}

// find calls fn with the rows from one to before another, ascending, until it returns false.
func (k *keyRows) find(ctx context.Context, from, to uint64, fn func(uint64) (bool, error)) error {
	for run := from - from%k.rows; run < min(to, k.first); run += k.rows {
		if more, err := k.runs.find(ctx, run, k.key, from, to, fn); err != nil || !more {
			return err
		}
	}
	for _, row := range k.filling {
		if row < from || row >= to {
			continue
		}
		if more, err := fn(row); err != nil || !more {
			return err
		}
	}
	return nil
}
