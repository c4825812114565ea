package store

import (
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/store/storepb"
)

// TestFormatFollowsTheLevel: 0.1.0 opens format 14 and no other, and ignores the level in the meta row. So the format must
// change with the level, and be on disk at once.
func TestFormatFollowsTheLevel(t *testing.T) {
	format := func(s *Store) uint32 {
		r, done := s.rows()
		defer done()
		var header storepb.Header
		if _, err := r.get(tableHeader, nil, &header); err != nil {
			t.Fatal(err)
		}
		return header.GetFormat()
	}
	b := newCluster(t)
	if got := format(b.store); got != 14 {
		t.Errorf("format %d at level 0", got)
	}
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: 1}}}, ok)
	if crashed := b.afterCrash(); format(crashed) != 15 || crashed.State().Level != 1 {
		t.Errorf("format %d at level %d", format(crashed), crashed.State().Level)
	}
}

// TestPebbleFormatStays: the Pebble of 0.1.0 opens no newer format, so a change here ends rollbacks.
func TestPebbleFormatStays(t *testing.T) {
	if got := newCluster(t).store.db.FormatMajorVersion(); got != 24 {
		t.Errorf("Pebble's format is %d", got)
	}
}
