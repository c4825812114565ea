package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
)

// TestDirectory holds a directory of several levels against a sorted set: it grows in
// several orders, loses ranges and single paths, and grows into the gaps.
func TestDirectory(t *testing.T) {
	if testing.Short() {
		t.Skip("three levels need many paths")
	}
	b := newCluster(t)
	key := make([]byte, 32)
	all := map[string]bool{}
	change := func(paths []string, present bool) {
		t.Helper()
		_ = b.Read(func(r fsm.Rows) error {
			for _, p := range paths {
				if fsm.ChangeDirectory(r.(fsm.Tx), key, p, present); present {
					all[p] = true
				} else {
					delete(all, p)
				}
			}
			compareDirectory(t, r, key, all)
			return nil
		})
	}
	paths := func(from, to int) (out []string) {
		for i := from; i < to; i++ {
			out = append(out, fmt.Sprintf("p/%06d", i))
		}
		return out
	}
	shuffled := func(p []string) []string {
		rand.Shuffle(len(p), func(i, j int) { p[i], p[j] = p[j], p[i] })
		return p
	}
	change(paths(10_000, 20_000), true)
	change(shuffled(paths(20_000, 25_000)), true)
	downwards := paths(5_000, 10_000)
	slices.Reverse(downwards)
	change(downwards, true)
	change(paths(0, 17_000), false) // the lowest: pages on the left go
	change(shuffled(paths(0, 12_000)), true)
	change(shuffled(paths(9_000, 21_000)), false)
	change(paths(0, 25_000), true) // most are there already
	change(shuffled(paths(0, 25_000)), false)
	if n := b.stored(fsm.TableDirectory); n != 0 {
		t.Errorf("%d pages are left of an empty directory", n)
	}
}

func compareDirectory(t *testing.T, r fsm.Rows, key []byte, all map[string]bool) {
	t.Helper()
	sorted := make([]string, 0, len(all))
	for p := range all {
		sorted = append(sorted, p)
	}
	slices.Sort(sorted)
	for _, from := range []string{"", "p/0", "p/009999", fmt.Sprintf("p/%06d", rand.IntN(25_000)), "p/024999", "q"} {
		at, _ := slices.BinarySearch(sorted, from)
		var got []string
		fsm.ScanDirectory(r, key, 0, from, func(p string) bool {
			got = append(got, p)
			return true
		})
		if !slices.Equal(got, sorted[at:]) {
			t.Fatalf("from %q on there are %d paths, want %d", from, len(got), len(sorted)-at)
		}
	}
}
