package audit

import (
	"encoding/hex"
	"errors"
	"fmt"
	"testing"
)

// memory keeps tiles as a store would.
type memory map[TileID][][32]byte

func (m memory) Tile(id TileID) ([][32]byte, error) { return m[id], nil }

func (m memory) add(level uint, index uint64, hash []byte) {
	if id, _, ok := TileOf(level, index); ok {
		m[id] = append(m[id], [32]byte(hash))
	}
}

// TestTree compares the compact range, the tiles and their proofs at all sizes
// up to beyond a tile.
func TestTree(t *testing.T) {
	const n = 700
	tree, tiles := NewTree(), memory{}
	var leaves, roots [][32]byte
	empty, err := tree.Root()
	if err != nil || hex.EncodeToString(empty[:]) != "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855" {
		t.Fatal("the empty root is not RFC 6962's")
	}
	roots = append(roots, empty)
	for i := range uint64(n) {
		leaf := LeafHash(Entry([]byte(fmt.Sprint("row", i))))
		leaves = append(leaves, leaf)
		if err := tree.Append(leaf, tiles.add); err != nil {
			t.Fatal(err)
		}
		root, err := tree.Root()
		if err != nil {
			t.Fatal(err)
		}
		roots = append(roots, root)
		if got, err := RootAt(i+1, tiles); err != nil || got != root {
			t.Fatalf("root at %d from tiles: %v", i+1, err)
		}
	}
	for size := 1; size <= n; size += 37 {
		for index := 0; index < size; index += 13 {
			p, err := InclusionProof(uint64(index), uint64(size), tiles)
			if err != nil {
				t.Fatal(err)
			}
			if err := VerifyInclusion(uint64(index), uint64(size), leaves[index], p, roots[size]); err != nil {
				t.Fatal(err)
			}
			if err := VerifyInclusion(uint64(index), uint64(size), [32]byte{1}, p, roots[size]); !errors.Is(err, ErrMismatch) {
				t.Fatal("another leaf is proved")
			}
		}
		p, err := ConsistencyProof(uint64(size), n, tiles)
		if err != nil {
			t.Fatal(err)
		}
		if err := VerifyConsistency(uint64(size), n, p, roots[size], roots[n]); err != nil {
			t.Fatal(err)
		}
	}
	back, err := RestoreTree(tree.Size(), tree.Hashes())
	if err != nil {
		t.Fatal(err)
	}
	if root, err := back.Root(); err != nil || root != roots[n] {
		t.Fatal("the compact range does not come back")
	}
}

func TestVerifierFindsChanges(t *testing.T) {
	const n = 50
	rows := make([][]byte, n)
	tree := NewTree()
	for i := range rows {
		rows[i] = encoded(t, sample(uint64(i)))
		if err := tree.Append(LeafHash(Entry(rows[i])), nil); err != nil {
			t.Fatal(err)
		}
	}
	root, err := tree.Root()
	if err != nil {
		t.Fatal(err)
	}
	verify := func(rows [][]byte) error {
		v := NewVerifier(NewTree())
		v.Expect("n1", n, root)
		for _, r := range rows {
			if err := v.Add(r); err != nil {
				return err
			}
		}
		_, err := v.Finish()
		return err
	}
	if err := verify(rows); err != nil {
		t.Fatal(err)
	}
	altered := sample(7)
	altered.Caller = "spiffe://hexr.cloud/agent/acme/bot/other"
	early := sample(7)
	early.Time = 1
	for name, change := range map[string]func([][]byte) [][]byte{
		"a row is altered":    func(r [][]byte) [][]byte { r[7] = encoded(t, altered); return r },
		"a row is missing":    func(r [][]byte) [][]byte { return append(r[:7:7], r[8:]...) },
		"the end is missing":  func(r [][]byte) [][]byte { return r[:n-1] },
		"two rows change":     func(r [][]byte) [][]byte { r[7], r[8] = r[8], r[7]; return r },
		"time runs backwards": func(r [][]byte) [][]byte { r[7] = encoded(t, early); return r },
		"a row is no row":     func(r [][]byte) [][]byte { r[7] = []byte("x"); return r },
	} {
		if err := verify(change(append([][]byte(nil), rows...))); err == nil {
			t.Errorf("%s, and it verifies", name)
		}
	}
}
