package store

import (
	"encoding/binary"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestCacheIsBounded: a full cache makes room for what is put now, and what it holds is
// what was put.
func TestCacheIsBounded(t *testing.T) {
	testpace.Costly(t)
	c := currentVersions{}
	key := func(n uint64) []byte { return binary.BigEndian.AppendUint64(make([]byte, 8), n) }
	head := func(n uint64) *fsmpb.Head {
		return &fsmpb.Head{Version: n, Versions: []*fsmpb.VersionMeta{{Version: n, Size: 7}}}
	}
	for n := uint64(1); n < cachedVersions+1000; n++ {
		c.keep(key(n), head(n))
		if got := c.head(key(n)); got.GetVersion() != n {
			t.Fatalf("the record that was put last has version %d, not %d", got.GetVersion(), n)
		}
	}
	if len(c) != cachedVersions {
		t.Errorf("the cache has %d records", len(c))
	}
}

// TestRowCacheIsBounded: rows of all sizes come and go, and what is held is what was put last.
func TestRowCacheIsBounded(t *testing.T) {
	c := newRowCache()
	name := func(n int) rowID {
		return rowID{fsm.TableUsage, string(binary.BigEndian.AppendUint64(nil, uint64(n)))}
	}
	for n := range 10_000 {
		row := make([]byte, n*7%(cachedRow+100))
		c.put(name(n%6000), row)
		if got, held := c.get(name(n % 6000)); held != (len(row) <= cachedRow) || len(got) > cachedRow {
			t.Fatalf("a row of %d bytes is held: %t, with %d bytes", len(row), held, len(got))
		}
	}
	size := 0
	for _, key := range c.rows.Keys() {
		row, _ := c.get(key)
		size += sizeOf(key, row)
	}
	if size != c.size || size > cachedBytes || size < cachedBytes/2 {
		t.Errorf("%d bytes are held, and %d counted", size, c.size)
	}
}

// TestCacheKnowsEveryField: a get from the cache sees none of a head's other fields. A new one that refuses gets would be ignored.
func TestCacheKnowsEveryField(t *testing.T) {
	for m, known := range map[proto.Message]int{&fsmpb.Head{}: 19, &fsmpb.VersionMeta{}: 16} {
		if d := m.ProtoReflect().Descriptor(); d.Fields().Len() != known {
			t.Errorf("%s has other fields now: if a get reads one of them, make plainVersion refuse it. Then correct the number here", d.Name())
		}
	}
}
