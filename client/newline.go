package client

import (
	"bytes"
	"unicode"
	"unicode/utf8"
)

// WithoutNewline removes the final newline from a value that is one line of text. echo, editors and pasting add it, and it would
// break every request that has the value in a header. Values of several lines and binary values stay as they are.
func WithoutNewline(value []byte) []byte {
	line := bytes.TrimSuffix(bytes.TrimSuffix(value, []byte("\n")), []byte("\r"))
	if !utf8.Valid(line) || bytes.ContainsFunc(line, unicode.IsControl) {
		return value
	}
	return line
}
