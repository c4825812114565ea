// Package kvdata maps the data of a secret in Vault's KV engine, which is a JSON object, to hexrd's bytes and back.
//
//	exactly {"value": "text"}                   that text
//	exactly {"value_base64": "..."}, not UTF-8  those bytes
//	any other object                            its JSON with sorted keys, flagged as an object
//
// Both directions are lossless. Errors never quote the data.
package kvdata

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"unicode/utf8"
)

const (
	textField   = "value"
	binaryField = "value_base64"
)

var errNotObject = errors.New("the data is not a JSON object")

// Data holds a secret's fields. Numbers are json.Number, so they keep their digits.
type Data map[string]any

// UnmarshalJSON accepts an object, or null, which gives nil. It refuses invalid UTF-8, which encoding/json would replace.
func (d *Data) UnmarshalJSON(text []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var fields map[string]any
	if !utf8.Valid(text) || decoder.Decode(&fields) != nil {
		return errNotObject
	}
	*d = fields
	return nil
}

// Value returns the bytes to store, and whether to flag the version as an object.
func (d Data) Value() (value []byte, object bool, err error) {
	if text, ok := d[textField].(string); ok && len(d) == 1 {
		return []byte(text), false, nil
	}
	if text, ok := d[binaryField].(string); ok && len(d) == 1 {
		raw, err := base64.StdEncoding.DecodeString(text)
		if err == nil && !utf8.Valid(raw) && base64.StdEncoding.EncodeToString(raw) == text {
			return raw, false, nil
		}
	}
	if d == nil {
		return nil, false, errNotObject
	}
	value, err = FieldValue(d)
	return value, true, err
}

// FromValue is the inverse of Value.
func FromValue(value []byte, object bool) (Data, error) {
	switch {
	case object:
		var d Data
		if json.Unmarshal(value, &d) != nil || d == nil {
			return nil, errNotObject
		}
		return d, nil
	case utf8.Valid(value):
		return Data{textField: string(value)}, nil
	}
	return Data{binaryField: base64.StdEncoding.EncodeToString(value)}, nil
}

// FieldValue returns the text of a string, and the JSON of anything else.
func FieldValue(field any) ([]byte, error) {
	if text, ok := field.(string); ok {
		return []byte(text), nil
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if encoder.Encode(field) != nil {
		return nil, errors.New("a field can't be written as JSON")
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), nil
}
