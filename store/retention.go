package store

import (
	"github.com/hexrdev/hexrd/audit"
)

// remove deletes the audit rows before first, and their runs of the index. It takes two range deletions, so the entry is fast and
// Pebble drops the files later. The tiles stay, because roots and proofs need the hashes of the removed rows.
//
// first is a multiple of audit.RemovalUnit: those are the leaves under full tiles, and whole runs. So nothing is
// deleted that rebuildAuditLog reads to open the store.
func (a *auditLog) remove(w *writer, first uint64) {
	w.DeleteBefore(tableRows, rowKey(first))
	w.DeleteBefore(tableRun, rowKey(first))
	a.removed = first
}

// RowsBefore counts the audit rows that are older than t, in unix nanoseconds. Removed rows always count as older.
func (s *Store) RowsBefore(t int64) (uint64, error) {
	r, done := s.rows()
	defer done()
	v, err := s.viewRows(audit.Query{}, r)
	if err != nil {
		return 0, err
	}
	defer v.close()
	return v.search(t, v.size)
}
