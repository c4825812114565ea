package broker

import (
	"encoding/binary"
	"net/http"

	"github.com/hexrdev/hexrd/broker/wire"
)

// frames follows the length prefixes of gRPC's messages or AWS's events. The mask does not hold back the last word of a frame:
// that would delay the whole frame until the next one, which may depend on the program's reply. The zero value finds no frames.
type frames struct {
	prefixSize int   // a prefix ends with a length of four bytes
	counted    int64 // how many bytes of the prefix that length includes

	prefix []byte // of the next frame, as far as it has been read
	left   int64  // unread bytes of the current frame
}

func framesOf(h http.Header) frames {
	switch {
	case wire.IsGRPC(h):
		return frames{prefixSize: 5}
	case h.Get("Content-Type") == "application/vnd.amazon.eventstream":
		return frames{prefixSize: 4, counted: 4}
	}
	return frames{}
}

// advance takes the next bytes of a body, and reports whether a frame ends with them.
func (f *frames) advance(data []byte) (atEnd bool) {
	if f.prefixSize == 0 {
		return false
	}
	for len(data) > 0 {
		if n := min(f.left, int64(len(data))); n > 0 {
			f.left, data = f.left-n, data[n:]
			continue
		}
		f.prefix, data = append(f.prefix, data[0]), data[1:]
		if len(f.prefix) == f.prefixSize {
			length := int64(binary.BigEndian.Uint32(f.prefix[f.prefixSize-4:]))
			f.left, f.prefix = max(0, length-f.counted), f.prefix[:0]
		}
	}
	return f.left == 0 && len(f.prefix) == 0
}
