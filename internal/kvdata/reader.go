package kvdata

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
)

var errMalformed = errors.New("the data is not JSON in valid Unicode, has duplicate keys, or is more than 100 levels deep")

// reader reads JSON without allocating. It remembers a failure, after which more reports false.
type reader struct {
	*jsontext.Decoder
	err error
}

func newReader(text []byte) reader {
	return reader{Decoder: jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))} // sorting finds them
}

// check drops the decoder's error, which quotes the data.
func (r *reader) check(err error) {
	if err != nil {
		r.err = errMalformed
	}
}

// more reports whether the current object or array has another element.
func (r *reader) more() bool {
	kind := r.PeekKind()
	return r.err == nil && kind != '}' && kind != ']'
}

// skip passes one token.
func (r *reader) skip() {
	_, err := r.ReadToken()
	r.check(err)
}

// raw returns the next name or value. It is valid until the next call.
func (r *reader) raw() []byte {
	value, err := r.ReadValue()
	r.check(err)
	return value
}

// appendText appends the content of the next string.
func (r *reader) appendText(dst []byte) []byte {
	dst, err := jsontext.AppendUnquote(dst, r.raw())
	r.check(err)
	return dst
}
