// Package fields reads the fields of an HTTP request one by one: those of its JSON body, and those of its query. End comes
// last. It refuses a request that has other fields than those that were read.
package fields

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hexrdev/hexrd/internal/refusal"
)

var errJSON = refusal.Invalid("the body must be a single JSON object without duplicate keys")

// Body reads the fields of a JSON object one by one. Names must match exactly, and duplicate or
// unknown fields are errors. End returns the first error.
type Body struct {
	fields map[string]json.RawMessage
	err    error
}

// BodyOf reads the body of a request that has no query. An empty body is an empty object.
func BodyOf(r *http.Request, body []byte) *Body {
	if err := QueryOf(r).End(); err != nil {
		return &Body{err: err}
	}
	return ParseBody(body)
}

// ParseBody reads the body of a request that may have a query, too.
func ParseBody(body []byte) *Body {
	if len(body) == 0 {
		return &Body{}
	}
	fields, err := parseObject(body)
	return &Body{fields, err}
}

func parseObject(text []byte) (map[string]json.RawMessage, error) {
	dec := json.NewDecoder(bytes.NewReader(text))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') || !utf8.Valid(text) {
		return nil, errJSON
	}
	fields := map[string]json.RawMessage{}
	for dec.More() {
		t, err := dec.Token()
		name, ok := t.(string)
		if err != nil || !ok {
			return nil, errJSON
		}
		var raw json.RawMessage
		if _, twice := fields[name]; twice || dec.Decode(&raw) != nil {
			return nil, errJSON
		}
		fields[name] = raw
	}
	if _, err := dec.Token(); err != nil {
		return nil, errJSON
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errJSON
	}
	return fields, nil
}

// Fail refuses the request, for example since a field has a value that it may not have. The first message counts.
func (b *Body) Fail(message string) {
	if b.err == nil {
		b.err = refusal.Invalid(message)
	}
}

// Has reports whether there is a field that nobody has read yet.
func (b *Body) Has(name string) bool {
	_, ok := b.fields[name]
	return ok
}

// Of reads a field of any type; its zero value if it isn't there.
func Of[T any](b *Body, name string) (v T) {
	if !b.Has(name) {
		return v
	}
	raw := b.fields[name]
	delete(b.fields, name)
	if err := json.Unmarshal(raw, &v); err != nil || bytes.Equal(raw, []byte("null")) {
		b.Fail(name + ": wrong type")
	} else if raw[0] == '"' && bytes.Contains(raw, []byte(`\u`)) && protojson.Unmarshal(raw, &wrapperspb.StringValue{}) != nil {
		b.Fail(name + ": contains an unpaired surrogate") // encoding/json would put U+FFFD in its place
	}
	return v
}

// Text, Number and Flag are Of for the types that a query has, too.
func (b *Body) Flag(name string) bool     { return Of[bool](b, name) }
func (b *Body) Text(name string) string   { return Of[string](b, name) }
func (b *Body) Number(name string) uint64 { return Of[uint64](b, name) }

// Texts reads an object whose fields are strings; nil if it isn't there.
func (b *Body) Texts(name string) map[string]string {
	if !b.Has(name) {
		return nil
	}
	raw := b.fields[name]
	delete(b.fields, name)
	fields, err := parseObject(raw)
	inner, texts := &Body{fields, err}, map[string]string{}
	for key := range fields {
		texts[key] = inner.Text(key)
	}
	if inner.err != nil {
		b.Fail(name + ": must be an object of strings, without duplicate keys")
	}
	return texts
}

// SecretValue reads a secret's value: text in "value", or base64 in "data".
func (b *Body) SecretValue() []byte {
	if b.Has("value") == b.Has("data") {
		b.Fail(`give exactly one of "value" (text) and "data" (base64)`)
		return nil
	}
	if b.Has("value") {
		return []byte(b.Text("value"))
	}
	return Of[[]byte](b, "data")
}

// End returns the first error, or one if there are fields that nobody read.
func (b *Body) End() error {
	if len(b.fields) > 0 {
		b.Fail("the body has an unknown field")
	}
	return b.err
}
