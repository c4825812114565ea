package fields

import (
	"net/http"
	"net/url"
	"strconv"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/internal/refusal"
)

// Query reads the parameters of a URL one by one. Duplicate and unknown parameters are errors. End
// returns the first error.
type Query struct {
	values url.Values
	err    error
}

// QueryOf reads the query of a request.
func QueryOf(r *http.Request) *Query {
	v, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return &Query{nil, refusal.Invalid("the query string has invalid percent-encoding")}
	}
	return &Query{v, nil}
}

// Fail refuses the request, for example since a parameter has a value that it may not have. The first message counts.
func (q *Query) Fail(message string) {
	if q.err == nil {
		q.err = refusal.Invalid(message)
	}
}

// Has reports whether there is a parameter that nobody has read yet.
func (q *Query) Has(name string) bool { return q.values.Has(name) }

// Text reads a parameter as it is; nothing if it isn't there.
func (q *Query) Text(name string) string {
	v := q.values[name]
	delete(q.values, name)
	if len(v) > 1 {
		q.Fail(name + ": given more than once")
	}
	if len(v) == 0 {
		return ""
	}
	if !utf8.ValidString(v[0]) {
		q.Fail(name + ": not valid UTF-8")
	}
	return v[0]
}

// typed reads a parameter that is no text. Without a value it is an error: `destroy=true&version=`
// comes from a script whose variable is not set, and would destroy all versions.
func (q *Query) typed(name string) (string, bool) {
	given := q.Has(name)
	s := q.Text(name)
	if given && s == "" {
		q.Fail(name + ": must not be empty; omit it or give a value")
	}
	return s, s != ""
}

// Number reads a number; 0 if it isn't there.
func (q *Query) Number(name string) uint64 {
	s, ok := q.typed(name)
	if !ok {
		return 0
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		q.Fail(name + ": not a number")
	}
	return n
}

// Flag reads true or false; false if it isn't there.
func (q *Query) Flag(name string) bool {
	s, ok := q.typed(name)
	if !ok {
		return false
	}
	b, err := strconv.ParseBool(s)
	if err != nil {
		q.Fail(name + ": use true or false")
	}
	return b
}

// End returns the first error, or one if there are parameters that nobody read.
func (q *Query) End() error {
	if len(q.values) > 0 {
		q.Fail("the query has an unknown parameter")
	}
	return q.err
}
