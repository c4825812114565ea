package store

import (
	"cmp"
	"fmt"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/store/storepb"
)

// posting is an entry of the audit index: the row has the term whose hash is key. Hashes may collide, so a query checks each
// row that it reads.
type posting struct{ key, row uint64 }

func (p posting) compare(q posting) int {
	if p.key != q.key {
		return cmp.Compare(p.key, q.key)
	}
	return cmp.Compare(p.row, q.row)
}

// packPostings encodes ascending postings of a run that begins with the row first.
func packPostings(first uint64, ps []posting) *storepb.Postings {
	m := &storepb.Postings{Keys: make([]uint64, len(ps)), Rows: make([]uint64, len(ps))}
	last := posting{row: first}
	for i, p := range ps {
		if p.key != last.key {
			last.row = first
		}
		m.Keys[i], m.Rows[i] = p.key-last.key, p.row-last.row
		last = p
	}
	return m
}

// unpackPostings refuses what packPostings does not make.
func unpackPostings(first uint64, m *storepb.Postings) ([]posting, error) {
	if len(m.GetKeys()) == 0 || len(m.GetKeys()) != len(m.GetRows()) {
		return nil, fmt.Errorf("%w: a block of postings has columns of different lengths", fsm.ErrCorrupt)
	}
	ps := make([]posting, len(m.GetKeys()))
	last := posting{row: first}
	for i, step := range m.GetKeys() {
		if step != 0 {
			last.row = first
		}
		ps[i] = posting{last.key + step, last.row + m.GetRows()[i]}
		if ps[i].row < last.row || i > 0 && ps[i].compare(last) <= 0 {
			return nil, fmt.Errorf("%w: a block of postings is not in order", fsm.ErrCorrupt)
		}
		last = ps[i]
	}
	return ps, nil
}
