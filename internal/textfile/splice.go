package textfile

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// Edit replaces the bytes from Start to End of a decoded text.
type Edit struct {
	Start, End int
	Text       string
}

// Splice applies edits to the data that their text was decoded from. It keeps the encoding, the line ends and all other bytes.
// The edits must be in order, and must not overlap.
func Splice(data []byte, edits []Edit) ([]byte, error) {
	var order binary.ByteOrder
	switch {
	case startsWith(data, markUTF16LE):
		order = binary.LittleEndian
	case startsWith(data, markUTF16BE):
		order = binary.BigEndian
	default:
		return spliceUTF8(data, edits), nil
	}
	data, err := fromUTF16(data, order)
	if err != nil {
		return nil, err
	}
	return binary.Append(nil, order, utf16.Encode(bytes.Runes(spliceUTF8(data, edits))))
}

func spliceUTF8(data []byte, edits []Edit) (result []byte) {
	rest, decoded := bytes.TrimPrefix(data, []byte(markUTF8)), 0
	seek := func(offset int) int {
		for ; decoded < offset; decoded++ {
			rest = skipDecodedByte(rest)
		}
		return len(data) - len(rest)
	}
	copied := 0
	for _, e := range edits {
		result = append(append(result, data[copied:seek(e.Start)]...), e.Text...)
		copied = seek(e.End)
	}
	return append(result, data[copied:]...)
}

// skipDecodedByte removes the start of data that Decode turns into one byte.
func skipDecodedByte(data []byte) []byte {
	for _, lineEnd := range []string{"\r\n", "\r", "\n"} {
		if rest, ended := bytes.CutPrefix(data, []byte(lineEnd)); ended {
			return bytes.TrimPrefix(rest, []byte(markUTF8))
		}
	}
	return data[1:]
}
