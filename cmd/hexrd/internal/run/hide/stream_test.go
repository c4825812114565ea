package hide

import (
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"io"
	"net/url"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func compress(encoding, text string) string {
	var out strings.Builder
	var w io.WriteCloser
	switch encoding {
	case "gzip":
		w = gzip.NewWriter(&out)
	case "deflate":
		w = zlib.NewWriter(&out)
	case "zstd":
		w = must(zstd.NewWriter(&out))
	case webSocket: // two fragments around a ping
		return frame(0x01, text[:len(text)-5]) + frame(0x89, "ping") + frame(0x80, text[len(text)-5:])
	default:
		return text
	}
	must(io.WriteString(w, text))
	_ = w.Close()
	return out.String()
}

func frame(first byte, payload string) string {
	b := []byte{first, 0x80 | byte(len(payload))}
	if len(payload) > 0xffff {
		b = binary.BigEndian.AppendUint64([]byte{first, 0xff}, uint64(len(payload)))
	} else if len(payload) > 125 {
		b = binary.BigEndian.AppendUint16([]byte{first, 0xfe}, uint16(len(payload)))
	}
	b = append(b, "mask"...)
	for i := range len(payload) {
		b = append(b, payload[i]^"mask"[i%4])
	}
	return string(b)
}

// FuzzScan finds a key after any text in every encoding, and survives that text as a stream.
func FuzzScan(f *testing.F) {
	for _, size := range []int{0, 200, chunkSize - 9, 2 * chunkSize} {
		f.Add(strings.Repeat("%", size))
	}
	f.Add(frame(0x81, value)[:9])
	f.Fuzz(func(t *testing.T, text string) {
		keys := []*key{{needle: value}}
		for _, encoding := range []string{"", "gzip", "deflate", "zstd", webSocket} {
			_ = scan(strings.NewReader(text), encoding, keys, func(*key, bool) {})
			found := false
			err := scan(strings.NewReader(compress(encoding, text+url.QueryEscape(value))), encoding, keys, func(*key, bool) { found = true })
			if err != nil || !found {
				t.Errorf("%q: found: %v, %v", encoding, found, err)
			}
		}
	})
}
