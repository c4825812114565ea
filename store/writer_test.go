package store

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestRowsOutliveTheirBuffer: writers share the memory that they encode rows into. No row may change with it, whether it is
// pending or cached, empty or too large to fit.
func TestRowsOutliveTheirBuffer(t *testing.T) {
	s := newCluster(t).store
	want := map[string]string{}
	for _, letter := range []string{"a", "b", "c"} {
		w := newWriter(reader{s.db, s.codec}, s.cache)
		for i, size := range []int{0, 10, 1000, scratchSize, 0, 10} {
			key := strings.Repeat(letter, 32+i)
			want[key] = strings.Repeat(letter, size)
			w.Set(fsm.TableHead, []byte(key), &fsmpb.Head{Path: want[key]})
		}
		for key, path := range want {
			var got fsmpb.Head
			if !w.Get(fsm.TableHead, []byte(key), &got) || got.GetPath() != path {
				t.Errorf("writer %s finds row %s missing or changed", letter, key)
			}
		}
		if err := w.commit(s.db); err != nil {
			t.Fatal(err)
		}
	}
}
