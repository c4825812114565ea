package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// TestWritesDoNotWaitForACompactionThatIsNotDue builds a staircase: each table overlaps only its neighbors. So each adds a layer,
// but no key is in more than two tables, and Pebble sees no reason to compact.
func TestWritesDoNotWaitForACompactionThatIsNotDue(t *testing.T) {
	b := newCluster(t)
	b.must(b.store.Flush())
	for step := range byte(healthyLayers) {
		b.must(b.store.db.Set([]byte{0xfe, step}, nil, pebble.NoSync))
		b.must(b.store.db.Set([]byte{0xfe, step + 1}, nil, pebble.NoSync))
		b.must(b.store.db.Flush())
	}
	if level := b.store.db.Metrics().Levels[0]; level.Sublevels < healthyLayers || level.Score > 0 {
		t.Fatalf("level 0 has %d layers, and the score %g", level.Sublevels, level.Score)
	}
	written := make(chan error, 1)
	go func() { written <- b.addLayer() }()
	b.until("the write", func() bool { return len(written) > 0 })
	b.must(<-written)
}
