package store

import (
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/store/storepb"
)

const recentRoots = 512

// auditLog is the part of the audit that is kept in memory: the tree's compact range, the partial tiles at its right edge, the roots
// after recent entries, and the index of rows.
type auditLog struct {
	mu     sync.RWMutex // Apply holds it until an entry is committed and published
	tree   *audit.Tree
	edge   audit.Edge
	tail   openBlock           // the rows whose leaves are in edge
	recent map[uint64][32]byte // by size
	sizes  []uint64            // of recent, ascending
	index  *index

	removed uint64 // the rows before it are gone, and their leaves
}

func rowKey(first uint64) []byte { return binary.BigEndian.AppendUint64(nil, first) }

func tileKey(id audit.TileID) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(id.Level)}, id.Index)
}

// append adds the audit rows of one entry, as a small block of their own. Once a leaf tile's 256 rows are complete, one compressed
// block replaces the small ones: rows repeat the same names, so they compress well together. The caller holds mu until it has
// committed.
func (a *auditLog) append(w *writer, rows []audit.Row) error {
	if len(rows) == 0 {
		return nil
	}
	stored := len(a.tail.rows) // by earlier entries
	for i := range rows {
		encoded, err := a.tail.add(&rows[i])
		if err != nil {
			return err
		}
		if err := a.tree.Append(audit.LeafHash(audit.Entry(encoded)), func(level uint, index uint64, hash []byte) {
			a.store(w, level, index, hash)
		}); err != nil {
			return fmt.Errorf("append to the audit tree: %w", err)
		}
		a.index.add(w, &rows[i])
		if len(a.tail.rows) == audit.TileWidth {
			first := a.tree.Size() - audit.TileWidth
			w.Set(tableRows, rowKey(first), a.tail.pack(w.codec.packer))
			if stored > 0 {
				w.deleteRange(tableRows, rowKey(first+1), rowKey(a.tree.Size()))
			}
			stored = 0
		}
	}
	if added := a.tail.rows[stored:]; len(added) > 0 {
		w.Set(tableRows, rowKey(a.tree.Size()-uint64(len(added))), &storepb.RowBlock{Rows: added})
	}
	root, err := a.tree.Root()
	if err != nil {
		return err
	}
	a.note(a.tree.Size(), root)
	return nil
}

// store adds a tree node to its tile, if its level is one that tiles hold. Leaf tiles are not written, since they can be computed from
// the rows.
func (a *auditLog) store(w *writer, level uint, index uint64, hash []byte) {
	id, tile := a.edge.Add(level, index, hash)
	if id.Level == 0 {
		return
	}
	if tile == nil {
		tile = a.edge[id]
	}
	flat := make([]byte, 0, len(tile)*32)
	for _, h := range tile {
		flat = append(flat, h[:]...)
	}
	w.Set(tableTile, tileKey(id), &storepb.Tile{Hashes: flat})
}

func (a *auditLog) note(size uint64, root [32]byte) {
	a.recent[size] = root
	if a.sizes = append(a.sizes, size); len(a.sizes) > recentRoots {
		delete(a.recent, a.sizes[0])
		a.sizes = a.sizes[1:]
	}
}

// tiles reads tiles for the audit package: the edge from memory, the full ones
// from the store. The caller holds mu.
type tiles struct {
	a *auditLog
	r reader
}

func (t tiles) Tile(id audit.TileID) ([][32]byte, error) {
	if tile, ok := t.a.edge[id]; ok {
		return tile, nil
	}
	if id.Level == 0 {
		return t.leaves(id.Index * audit.TileWidth)
	}
	var row storepb.Tile
	found, err := t.r.get(tableTile, tileKey(id), &row)
	if err != nil {
		return nil, err
	}
	tile := make([][32]byte, id.Width(t.a.tree.Size()))
	if !found || len(row.GetHashes()) != len(tile)*32 {
		return nil, fmt.Errorf("%w: a tile of the audit tree is missing", fsm.ErrCorrupt)
	}
	for i := range tile {
		copy(tile[i][:], row.GetHashes()[i*32:])
	}
	return tile, nil
}

// leaves computes the leaf hashes of the full tile that begins at row first.
func (t tiles) leaves(first uint64) ([][32]byte, error) {
	if first < t.a.removed {
		return nil, fmt.Errorf("%w: those before %d", audit.ErrRemoved, t.a.removed)
	}
	var block storepb.RowBlock
	if _, err := t.r.get(tableRows, rowKey(first), &block); err != nil {
		return nil, err
	}
	rows, err := t.r.codec.packer.rowsOf(&block)
	if err == nil && len(rows) != audit.TileWidth {
		err = fmt.Errorf("%w: audit rows from %d on are missing", fsm.ErrCorrupt, first)
	}
	if err != nil {
		return nil, err
	}
	tile := make([][32]byte, len(rows))
	for i, row := range rows {
		tile[i] = audit.LeafHash(audit.Entry(row))
	}
	return tile, nil
}

// root at any size up to the tree's.
func (a *auditLog) root(size uint64, r reader) ([32]byte, error) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	if root, ok := a.recent[size]; ok {
		return root, nil
	}
	if size > a.tree.Size() {
		return [32]byte{}, fmt.Errorf("%w: the tree has %d rows", audit.ErrMismatch, a.tree.Size())
	}
	return audit.RootAt(size, tiles{a, r})
}

// rebuildAuditLog makes the auditLog of a store that holds the rows from removed to before size.
func rebuildAuditLog(r reader, removed, size uint64, compactRange [][]byte) (*auditLog, error) {
	a := &auditLog{edge: audit.Edge{}, recent: map[uint64][32]byte{}, removed: removed}
	tree, err := audit.RestoreTree(size, compactRange)
	if err != nil {
		return nil, fmt.Errorf("%w: audit tree: %w", fsm.ErrCorrupt, err)
	}
	a.tree = tree
	blocks, err := openBlocks(r)
	if err != nil {
		return nil, err
	}
	defer blocks.close()
	if err := a.rebuildEdge(r, blocks, size); err != nil {
		return nil, err
	}
	if a.index, err = openIndex(blocks, runRows, runBlock, size); err != nil {
		return nil, err
	}
	root, err := audit.RootAt(size, tiles{a, r})
	if err != nil {
		return nil, err
	}
	kept, err := tree.Root()
	if err != nil || kept != root {
		return nil, fmt.Errorf("%w: the audit rows do not match the stored root hash", fsm.ErrCorrupt)
	}
	a.note(size, root)
	return a, nil
}

// rebuildEdge reads the rows whose tile of leaves is not full, and the tiles above them that are not.
func (a *auditLog) rebuildEdge(r reader, blocks *blocks, size uint64) error {
	leaves := audit.TileID{Index: size / audit.TileWidth}
	for i := leaves.Index * audit.TileWidth; i < size; i++ {
		row, err := blocks.row(i)
		if err != nil {
			return err
		}
		a.tail.rows, a.edge[leaves] = append(a.tail.rows, row), append(a.edge[leaves], audit.LeafHash(audit.Entry(row)))
	}
	for level := uint(1); size>>(8*level) > 0; level++ {
		id := audit.TileID{Level: level, Index: size >> (8 * level) / audit.TileWidth}
		if id.Width(size) == 0 {
			continue
		}
		tile, err := tiles{a, r}.Tile(id)
		if err != nil {
			return err
		}
		a.edge[id] = tile
	}
	return nil
}
