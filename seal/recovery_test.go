package seal

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
)

// TestShares: any three of five shares open what the public half wrapped. Fewer, others' and
// damaged ones don't, and say why.
func TestShares(t *testing.T) {
	public, shares, err := NewRecoveryKey(5, 3)
	must(t, err)
	key := bytes.Repeat([]byte{9}, 32)
	wrapped, err := public.Wrap(t.Context(), key)
	must(t, err)
	if _, err := public.Unwrap(t.Context(), wrapped); err == nil {
		t.Fatal("the public half opens it")
	}
	for set := range 1 << 5 {
		var text strings.Builder
		n := 0
		for i, s := range shares {
			if set&(1<<i) != 0 {
				n++
				text.WriteString("# a note\n" + s.String() + "\n")
			}
		}
		some, err := ParseShares(text.String())
		if n == 0 {
			if err == nil {
				t.Error("no share is a share")
			}
			continue
		}
		must(t, err)
		of, opened, err := JoinShares(some)
		if n < 3 {
			if err == nil || !strings.Contains(err.Error(), "at least 3") {
				t.Errorf("shares %05b: %v", set, err)
			}
			continue
		}
		must(t, err)
		if got, err := opened.Unwrap(t.Context(), wrapped); err != nil || !bytes.Equal(got, key) || of != public {
			t.Errorf("shares %05b do not open it: %v", set, err)
		}
	}
	if _, _, err := JoinShares(nil); err == nil {
		t.Error("no shares make a key")
	}
	if _, _, err := JoinShares([]Share{shares[0], shares[0], shares[1]}); err == nil {
		t.Error("one share counts twice")
	}
	other, others, err := NewRecoveryKey(3, 3)
	must(t, err)
	if _, _, err := JoinShares(slices.Concat(shares[:2], others[:1])); err == nil || !strings.Contains(err.Error(), "different recovery keys") {
		t.Errorf("shares of two keys: %v", err)
	}
	_, opened, err := JoinShares(others)
	must(t, err)
	if _, err := opened.Unwrap(t.Context(), wrapped); !errors.Is(err, ErrWrongWrapper) || other == public {
		t.Errorf("another recovery key: %v", err)
	}
	if some, err := ParseShares(shares[0].String() + shares[1].String() + "# share 3\n" + shares[2].String()); err != nil || len(some) != 3 {
		t.Errorf("two files without a line break at their ends: %d shares, %v", len(some), err)
	}
	typo := []byte(shares[0].String())
	typo[len(typo)-20] ^= 1
	if _, err := ParseShares(string(typo)); err == nil || !strings.Contains(err.Error(), "wrong") {
		t.Errorf("a typo: %v", err)
	}
	for _, bad := range [][2]int{{5, 1}, {2, 3}, {0, 0}, {101, 3}, {3, -1}} {
		if _, _, err := NewRecoveryKey(bad[0], bad[1]); err == nil {
			t.Errorf("%v", bad)
		}
	}
}
