package archive

import (
	"bytes"
	"testing"
)

// FuzzBundle: what is taken for a bundle is exactly what appendItem writes.
func FuzzBundle(f *testing.F) {
	f.Add(appendItem(appendItem(nil, []byte("a row")), nil), 2)
	f.Fuzz(func(t *testing.T, data []byte, width int) {
		items, err := unpackBundle(data, max(0, min(width, 256)))
		if err != nil {
			return
		}
		var again []byte
		for _, item := range items {
			again = appendItem(again, item)
		}
		if !bytes.Equal(again, data) {
			t.Fatal("a bundle does not come back")
		}
	})
}
