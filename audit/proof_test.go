package audit

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"slices"
	"strings"
	"testing"
)

// TestProof: a proof says what the row is, and nothing of it can be changed.
func TestProof(t *testing.T) {
	const n, proved = 300, 7
	tree, tiles := NewTree(), memory{}
	for i := range uint64(n) {
		if err := tree.Append(LeafHash(Entry(encoded(t, sample(i)))), tiles.add); err != nil {
			t.Fatal(err)
		}
	}
	root, err := tree.Root()
	if err != nil {
		t.Fatal(err)
	}
	public, private := members(t, "n1")
	c := Checkpoint{Cluster: [16]byte{1}, Size: n, Root: root}
	note, err := c.Sign("n1", private["n1"])
	if err != nil {
		t.Fatal(err)
	}
	signed, _, err := c.Publish([][]byte{note}, public, private["n1"])
	if err != nil {
		t.Fatal(err)
	}
	p := Proof{Row: encoded(t, sample(proved)), Checkpoint: signed}
	if p.Hashes, err = InclusionProof(proved, n, tiles); err != nil {
		t.Fatal(err)
	}
	text, err := p.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	key := logKey(t, c.Cluster, public["n1"])
	if row, at, err := VerifyProof(text, key, Witnesses{}); err != nil || row.Index != proved || row.Caller != sample(proved).Caller || at != c {
		t.Fatal(row, at, err)
	}
	for i := range bytes.LastIndex(text, []byte("\n\n")) {
		altered := bytes.Clone(text)
		altered[i] ^= 1
		if _, _, err := VerifyProof(altered, key, Witnesses{}); err == nil {
			t.Fatalf("a proof verifies with another byte at %d", i)
		}
	}
	p.Row = encoded(t, sample(proved+1))
	if text, err = p.Marshal(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := VerifyProof(text, key, Witnesses{}); !errors.Is(err, ErrMismatch) || strings.Contains(err.Error(), "\n") {
		t.Errorf("another row is proved, or the error is no line: %v", err)
	}
}

func FuzzVerifyProof(f *testing.F) {
	f.Add([]byte("c2sp.org/tlog-proof@v1\nextra AQ==\nindex 0\n\n"+Checkpoint{Size: 1}.Text()+"\n\u2014 hexrd/00 AAAAAAAA\n"), uint8(1))
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		f.Fatal(err)
	}
	log, err := LogKey([16]byte{}, public)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text []byte, size uint8) {
		c := Checkpoint{Size: uint64(size), Root: [32]byte{1}}
		signed, err := c.sign(c.Origin(), key, nil)
		if err != nil {
			t.Fatal(err)
		}
		head, _, _ := bytes.Cut(text, []byte("\n\n"))
		if _, _, err := VerifyProof(slices.Concat(head, []byte("\n\n"), signed), log, Witnesses{}); err == nil {
			t.Fatal("a row is proved in a tree that does not exist")
		}
	})
}
