package kvdata

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
)

const maxDepth = 100

// Object is a JSON object as Data.Value would write it: compact, and with sorted keys. Nodes work on this text and never
// decode it, because nested maps take a hundred times its memory.
type Object []byte

// Value is Data.Value.
func (o Object) Value() (value []byte, object bool, err error) {
	in := newReader(o)
	if in.skip(); in.more() {
		if name := in.appendText(nil); in.PeekKind() == '"' {
			if text := in.appendText(nil); !in.more() {
				return Data{string(name): string(text)}.Value()
			}
		}
	}
	return o, true, in.err
}

// JSON is FromValue for a caller that only needs the data's JSON. It returns an object as it was stored.
func JSON(value []byte, object bool) (json.RawMessage, error) {
	if object {
		return value, nil
	}
	data, _ := FromValue(value, false) // only an object can be invalid
	return FieldValue(data)
}

// Normalize rewrites any JSON value in the form of an Object. It refuses duplicate keys and invalid Unicode, which
// encoding/json would silently change, and more than 100 levels of nesting.
func Normalize(text []byte) ([]byte, error) {
	return new(normalizer).run(text)
}

// CutData is Normalize for a request's body. It returns the field "data" separately, or nil if that is not an object, so that
// decoding the rest costs little.
func CutData(body []byte) (data Object, rest []byte, err error) {
	n := normalizer{cutData: true}
	rest, err = n.run(body)
	return escapeSeparators(n.data), rest, err
}

// escapeSeparators escapes the two characters that encoding/json does and jsontext doesn't.
func escapeSeparators(text []byte) []byte {
	for raw, escaped := range map[string]string{"\u2028": `\u2028`, "\u2029": `\u2029`} {
		if bytes.Contains(text, []byte(raw)) {
			text = bytes.ReplaceAll(text, []byte(raw), []byte(escaped))
		}
	}
	return text
}

// normalizer copies JSON in one pass, and sorts each object when it closes. jsontext's own Format takes two passes, and sorts
// by UTF-16.
type normalizer struct {
	reader
	out     []byte
	fields  []field // of the open objects, outermost first
	names   []byte  // of those fields, unquoted
	scratch []byte

	cutData bool
	data    []byte
}

type field struct {
	name span // in names
	text span // in out: the name, the colon and the value
}

type span struct{ from, to int32 }

// tail is the span from an offset to the end of b.
func tail(b []byte, from int) span { return span{int32(from), int32(len(b))} }

func (s span) of(b []byte) []byte { return b[s.from:s.to] }

func (n *normalizer) run(text []byte) ([]byte, error) {
	n.reader, n.out = newReader(text), make([]byte, 0, len(text))
	n.value(1)
	if _, err := n.ReadToken(); n.err != nil || !errors.Is(err, io.EOF) {
		return nil, errMalformed
	}
	return escapeSeparators(n.out), nil
}

func (n *normalizer) value(depth int) {
	switch kind := n.PeekKind(); {
	case kind == '"':
		n.scratch = n.text(n.scratch[:0])
	case kind != '{' && kind != '[':
		n.out = append(n.out, n.raw()...)
	case depth > maxDepth:
		n.err = errMalformed
	case kind == '{':
		n.object(depth)
	default:
		n.out = append(n.out, '[')
		for n.skip(); n.more(); {
			n.out = separate(n.out)
			n.value(depth + 1)
		}
		n.skip()
		n.out = append(n.out, ']')
	}
}

// text copies a string, and appends its content to dst.
func (n *normalizer) text(dst []byte) []byte {
	grown := n.appendText(dst)
	n.out, _ = jsontext.AppendQuote(n.out, grown[len(dst):]) // the reader has checked its UTF-8
	return grown
}

func (n *normalizer) object(depth int) {
	outerFields, outerNames := len(n.fields), len(n.names)
	n.out = append(n.out, '{')
	for n.skip(); n.more(); {
		n.out = separate(n.out)
		name, text := len(n.names), len(n.out)
		n.names = n.text(n.names)
		n.out = append(n.out, ':')
		start, cut := len(n.out), depth == 1 && n.cutData && n.PeekKind() == '{' && bytes.EqualFold(n.names[name:], []byte("data"))
		if n.value(depth + 1); cut {
			n.data = bytes.Clone(n.out[start:])
			n.out = append(n.out[:start], "null"...)
		}
		n.fields = append(n.fields, field{tail(n.names, name), tail(n.out, text)})
	}
	n.skip()
	if own := n.fields[outerFields:]; len(own) > 1 {
		n.sort(own)
	}
	n.out, n.fields, n.names = append(n.out, '}'), n.fields[:outerFields], n.names[:outerNames]
}

// sort reorders the fields at the end of out.
func (n *normalizer) sort(fields []field) {
	body := n.out[fields[0].text.from:]
	byName := func(a, b field) int { return bytes.Compare(a.name.of(n.names), b.name.of(n.names)) }
	slices.SortFunc(fields, byName)
	n.scratch = append(slices.Grow(n.scratch[:0], len(body)), fields[0].text.of(n.out)...)
	for i, f := range fields[1:] {
		if byName(fields[i], f) == 0 {
			n.err = errMalformed
		}
		n.scratch = append(append(n.scratch, ','), f.text.of(n.out)...)
	}
	copy(body, n.scratch)
}

// separate appends a comma, unless an object or array has just opened.
func separate(out []byte) []byte {
	if last := out[len(out)-1]; last == '{' || last == '[' {
		return out
	}
	return append(out, ',')
}
