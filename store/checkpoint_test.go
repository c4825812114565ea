package store

import (
	"log/slog"
	"path/filepath"
	"testing"
)

// TestCheckpointHasSeveralReaders: a leader verifies its snapshot for one follower while it does so for another.
func TestCheckpointHasSeveralReaders(t *testing.T) {
	b := newCluster(t)
	dir := filepath.Join(t.TempDir(), "checkpoint")
	b.checkpoint(dir)
	first, err := openPebble(dir, tableSize, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = first.Close() }()
	if err := Verify(t.Context(), dir, b.store.codec.keys); err != nil {
		t.Error(err)
	}
}
