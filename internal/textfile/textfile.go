// Package textfile reads the text files that people give to hexrd, however an editor or Windows saved them. The result has
// no byte order marks, its lines end in \n, and UTF-16 has become UTF-8. Errors never quote the content.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxSize is the size limit of a file, in bytes.
const MaxSize = 4 << 20

const (
	markUTF8    = "\xef\xbb\xbf"
	markUTF16LE = "\xff\xfe"
	markUTF16BE = "\xfe\xff"
	markUTF32LE = "\xff\xfe\x00\x00"
	markUTF32BE = "\x00\x00\xfe\xff"
)

var (
	wideText   = regexp.MustCompile(`\x00[ -~]\x00`)  // ASCII in UTF-16
	narrowText = regexp.MustCompile(`[ -~]{3}\r?\n$`) // a line that a Unix tool appended
)

// Read returns the text of a file, which may be a pipe. Every error is an *fs.PathError.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := ReadAll(f)
	if _, named := errors.AsType[*fs.PathError](err); err != nil && !named {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}

// ReadRegular is Read for callers that must not block. It refuses pipes and devices without opening them.
func ReadRegular(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: path, Err: errors.New("not a regular file")}
	}
	return Read(path)
}

// ReadTrimmed is Read for formats that allow no stray white space, such as signed notes. It removes what pasting adds around
// lines and around the whole text, and ends every line.
func ReadTrimmed(path string) (trimmed []byte, _ error) {
	text, err := Read(path)
	for line := range bytes.Lines(bytes.TrimSpace(text)) {
		trimmed = append(append(trimmed, bytes.TrimSpace(line)...), '\n')
	}
	return trimmed, err
}

// ReadAll returns the text of a stream, such as standard input.
func ReadAll(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxSize {
		return nil, fmt.Errorf("the file is larger than %d MiB", MaxSize>>20)
	}
	return Decode(data)
}

// Decode returns the text in data. It leaves bytes that are not UTF-8 to the format's parser, since they do no harm in
// the comments of a CA bundle.
func Decode(data []byte) ([]byte, error) { return DecodeInPlace(bytes.Clone(data)) }

// DecodeInPlace is Decode for data that it may overwrite.
func DecodeInPlace(data []byte) (text []byte, err error) {
	switch {
	case startsWith(data, markUTF32LE, markUTF32BE):
		err = errors.New("the file is UTF-32: save it as UTF-8")
	case startsWith(data, markUTF16LE):
		data, err = fromUTF16(data, binary.LittleEndian)
	case startsWith(data, markUTF16BE):
		data, err = fromUTF16(data, binary.BigEndian)
	}
	if err != nil {
		return nil, err
	}
	text = bytes.TrimPrefix(data, []byte(markUTF8))
	for _, lineEnd := range []string{"\r\n", "\r", "\n" + markUTF8} { // `cat a b` leaves the mark of b at the start of a line
		rest := text
		text = text[:0]
		for line := range bytes.SplitAfterSeq(rest, []byte(lineEnd)) {
			line, ended := bytes.CutSuffix(line, []byte(lineEnd))
			if text = append(text, line...); ended {
				text = append(text, '\n')
			}
		}
	}
	if at := wideText.FindIndex(text); at != nil {
		line := 1 + bytes.Count(text[:at[0]], []byte("\n"))
		return nil, fmt.Errorf("line %d is binary, or UTF-16 as PowerShell's >> appends it: save the whole file as UTF-8", line)
	}
	return text, nil
}

// HasMark reports whether data starts with a byte order mark.
func HasMark(data []byte) bool {
	return startsWith(data, markUTF8, markUTF16LE, markUTF16BE, markUTF32BE)
}

func startsWith(data []byte, marks ...string) bool {
	return slices.ContainsFunc(marks, func(mark string) bool { return bytes.HasPrefix(data, []byte(mark)) })
}

func fromUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	text := make([]byte, 0, len(data)/2+len(markUTF8))
	valid := len(data)%2 == 0 && !narrowText.Match(data[max(0, len(data)-len("abc\r\n")):])
	for ; valid && len(data) > 0; data = data[2:] {
		r := rune(order.Uint16(data))
		if valid = !utf16.IsSurrogate(r); !valid && len(data) > 2 {
			data = data[2:]
			r = utf16.DecodeRune(r, rune(order.Uint16(data)))
			valid = r != utf8.RuneError
		}
		text = utf8.AppendRune(text, r)
	}
	if !valid {
		return nil, errors.New("the file starts as UTF-16, but is truncated or continues in another encoding: save it as UTF-8")
	}
	return text, nil
}
