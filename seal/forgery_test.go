package seal

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/seal/sealpb"
)

// These targets use the golden keyring because each fuzz worker is a separate process. With random keys, a worker would
// reject every seed by its key ID, without trying to decrypt it.

// addForgeries seeds f with a genuine ciphertext, and with copies that are changed, truncated or extended.
func addForgeries(f *testing.F, genuine []byte) {
	f.Add(genuine)
	f.Add(append(bytes.Clone(genuine), 0))
	for i := range genuine {
		changed := bytes.Clone(genuine)
		changed[i] ^= 1
		f.Add(changed)
		f.Add(genuine[:i])
	}
}

// FuzzOpenRow checks that only the genuine row opens, and only in its place.
func FuzzOpenRow(f *testing.F) {
	k, genuine := goldenRing(f), golden(f, "row_1")
	addForgeries(f, genuine)
	f.Fuzz(func(t *testing.T, sealed []byte) {
		row, err := k.OpenRow([]byte("place"), sealed)
		checkOpened(t, bytes.Equal(sealed, genuine), row, err, "a row")
		row, err = k.OpenRow([]byte("elsewhere"), sealed)
		checkOpened(t, false, row, err, "")
	})
}

// FuzzOpenValue checks that only the genuine value opens, and only in its place. Protobuf has many encodings of one
// message, so an input is genuine if its fields are.
func FuzzOpenValue(f *testing.F) {
	k, genuine := goldenRing(f), golden(f, "value_1")
	var want sealpb.SealedValue
	if err := proto.Unmarshal(genuine, &want); err != nil {
		f.Fatal(err)
	}
	addForgeries(f, genuine)
	f.Add(slices.Concat([]byte{0x2b, 0x2c, 0x0a, 1, 'x', 0x30, 7}, genuine, genuine)) // unknown fields, and every field twice
	f.Add([]byte{0xb0, 0xb0, 0xb0, 0xb0, 0x30, 0x30})                                 // an invalid field number
	f.Fuzz(func(t *testing.T, sealed []byte) {
		var got sealpb.SealedValue
		parsed := len(sealed) <= MaxSealed && proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(sealed, &got) == nil
		value, err := k.OpenValue(goldenPlace, sealed)
		checkOpened(t, parsed && proto.Equal(&got, &want), value.Reveal(), err, "a value")
		value, err = k.OpenValue(ValueContext{}, sealed)
		checkOpened(t, false, value.Reveal(), err, "")
	})
}

// TestOpenValueKeepsItsInput checks that decrypting in place never puts the value into the caller's sealed bytes.
func TestOpenValueKeepsItsInput(t *testing.T) {
	sealed := golden(t, "value_1")
	value, err := goldenRing(t).OpenValue(goldenPlace, sealed)
	checkOpened(t, true, value.Reveal(), err, "a value")
	if !slices.Equal(sealed, golden(t, "value_1")) {
		t.Error("opening a value changed its sealed bytes")
	}
}

func checkOpened(t *testing.T, genuine bool, got []byte, err error, want string) {
	t.Helper()
	switch {
	case genuine && (err != nil || string(got) != want):
		t.Fatalf("the genuine ciphertext gives %q, %v", got, err)
	case !genuine && (err == nil || len(got) > 0):
		t.Fatalf("a forged or misplaced ciphertext gives %q, %v", got, err)
	}
}
