package store

import (
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/store/storepb"
)

// blocks reads audit rows by their index; it keeps the block it read last. Not
// safe for concurrent use.
type blocks struct {
	r     reader
	it    *pebble.Iterator
	first uint64 // of the rows
	rows  [][]byte
}

// openBlocks sees the rows as they are now. The caller closes it.
func openBlocks(r reader) (*blocks, error) {
	it, err := r.iterate(tableBounds(tableRows))
	return &blocks{r: r, it: it}, err
}

func (b *blocks) close() { _ = b.it.Close() }

// row returns the encoded row.
func (b *blocks) row(index uint64) ([]byte, error) {
	if !b.holds(index) {
		if err := b.seek(index); err != nil {
			return nil, err
		}
	}
	if !b.holds(index) {
		return nil, fmt.Errorf("%w: audit row %d is missing", fsm.ErrCorrupt, index)
	}
	return b.rows[index-b.first], nil
}

func (b *blocks) decoded(index uint64) (audit.Row, error) {
	encoded, err := b.row(index)
	if err != nil {
		return audit.Row{}, err
	}
	row, err := audit.DecodeRow(encoded)
	if err != nil {
		return audit.Row{}, fmt.Errorf("%w: audit row %d: %w", fsm.ErrCorrupt, index, err)
	}
	return row, nil
}

func (b *blocks) holds(index uint64) bool {
	return index >= b.first && index-b.first < uint64(len(b.rows))
}

// seek reads the last block that begins at or before the index.
func (b *blocks) seek(index uint64) error {
	if !b.it.SeekLT(fullKey(tableRows, rowKey(index+1))) {
		return scanned(b.it.Error())
	}
	var block storepb.RowBlock
	if err := b.r.rowAt(b.it, &block); err != nil {
		return err
	}
	rows, err := b.r.codec.packer.rowsOf(&block)
	b.first, b.rows = binary.BigEndian.Uint64(b.it.Key()[1:]), rows
	return err
}
