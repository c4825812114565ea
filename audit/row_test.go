package audit

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"testing"

	"pgregory.net/rapid"
)

func sample(i uint64) *Row {
	return &Row{
		Index: i, Time: 1_700_000_000_000_000_000 + int64(i), Node: "n1", Caller: "spiffe://hexr.cloud/agent/acme/bot/main",
		SVID: SVIDX509, Operation: OpGet, Path: "api-keys/openai", Scope: "spiffe://hexr.cloud/agent/acme/bot/*",
		Outcome: Granted, Version: i, Peer: "127.0.0.1:9", RequestID: [16]byte{1}, TraceID: [16]byte{2}, Detail: "d", Salt: [16]byte{3},
	}
}

func encoded(t testing.TB, r *Row) []byte {
	t.Helper()
	b, err := AppendRow(nil, r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestGoldenRow: what is hashed is fixed for ever. The file is only added to.
func TestGoldenRow(t *testing.T) {
	const file = "testdata/row_1.golden"
	row := encoded(t, sample(5))
	leaf := LeafHash(Entry(row))
	got := hex.EncodeToString(row) + "\n" + hex.EncodeToString(leaf[:]) + "\n"
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Fatalf("the encoding of rows has changed:\n%s", got)
	}
}

func TestRowsRoundTrip(t *testing.T) {
	text := func(n int) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(rapid.Byte(), 0, n), func(b []byte) string { return string(b) })
	}
	rapid.Check(t, func(t *rapid.T) {
		r := &Row{
			Index: rapid.Uint64().Draw(t, "index"), Time: rapid.Int64Min(0).Draw(t, "time"), Node: text(MaxNode).Draw(t, "node"),
			Caller: text(200).Draw(t, "caller"), SVID: SVIDJWT, TokenDigest: bytes.Repeat([]byte{1}, 32),
			Operation: Operation(rapid.IntRange(1, len(operationNames)-1).Filter(func(n int) bool { return Operation(n).Valid() }).Draw(t, "op")), Path: text(MaxPath).Draw(t, "path"),
			Outcome: Outcome(rapid.IntRange(1, len(outcomeNames)-1).Draw(t, "outcome")), Detail: text(MaxDetail).Draw(t, "detail"),
		}
		b, err := AppendRow(nil, r)
		if err != nil {
			t.Fatal(err)
		}
		back, err := DecodeRow(b)
		if err != nil {
			t.Fatal(err)
		}
		again, err := AppendRow(nil, &back)
		if err != nil || !bytes.Equal(b, again) {
			t.Fatal("a row does not come back")
		}
		if _, err := DecodeRow(append(b, 0)); !errors.Is(err, ErrRow) {
			t.Fatal("trailing bytes are accepted")
		}
		if _, err := DecodeRow(b[:len(b)-1]); !errors.Is(err, ErrRow) {
			t.Fatal("a short row is accepted")
		}
	})
	if _, err := DecodeRow([]byte{9, 1, 2}); !errors.Is(err, ErrRowFormat) {
		t.Error("an unknown format is not told apart")
	}
}

func TestNames(t *testing.T) {
	for i := 1; i < len(operationNames); i++ {
		if !Operation(i).Valid() { // numbers are reserved in blocks
			continue
		}
		if o, err := ParseOperation(Operation(i).String()); err != nil || int(o) != i {
			t.Errorf("operation %d", i)
		}
	}
	for i := 1; i < len(outcomeNames); i++ {
		if o, err := ParseOutcome(Outcome(i).String()); err != nil || int(o) != i {
			t.Errorf("outcome %d", i)
		}
	}
	if OpSweep.String() != "sweep" || Invalid.String() != "invalid" || SVIDJWT.String() != "jwt" {
		t.Error("names and numbers do not fit")
	}
}

func FuzzDecodeRow(f *testing.F) {
	f.Add(encoded(f, sample(1)))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeRow(b)
		if err != nil {
			return
		}
		again, err := AppendRow(nil, &r)
		if err != nil || !bytes.Equal(again, b) {
			t.Fatal("a row that is not canonical is accepted")
		}
	})
}

func BenchmarkAppendRow(b *testing.B) {
	tree, r := NewTree(), sample(1)
	for b.Loop() {
		row, _ := AppendRow(nil, r)
		_ = tree.Append(LeafHash(Entry(row)), nil)
	}
}
