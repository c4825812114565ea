// Package migrate copies secrets from other stores into a cluster. It reads a whole source into memory, checks it in a Plan,
// and only then writes. Its errors name secrets, and never quote a value.
package migrate

import (
	"errors"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/internal/kvdata"
)

// Entry is a secret as its source has it. It has Fields, or else a single Value.
type Entry struct {
	Path    string
	Fields  kvdata.Data
	Value   []byte
	Labels  map[string]string
	Skipped string // why there is nothing to import, which is no fault
	Err     error  // why it can't be imported

	object bool // Value is the JSON of the fields
}

// flatten turns an entry's fields into one value, or with split into an entry each.
func (e Entry) flatten(split bool) (flat []Entry) {
	switch {
	case e.Fields == nil || e.Err != nil || e.Skipped != "":
	case len(e.Fields) == 0:
		e.Skipped = "it has no fields"
	case split:
		for name, field := range e.Fields {
			value, err := kvdata.FieldValue(field)
			flat = append(flat, Entry{Path: e.Path + "/" + name, Value: value, Labels: e.Labels, Err: err})
		}
		return flat
	default:
		e.Value, e.object, e.Err = e.Fields.Value()
		if e.object && slices.ContainsFunc(slices.Collect(maps.Values(e.Fields)), isBinary) {
			e.Err = errors.New("a JSON object can't hold its binary field: use --split")
		}
	}
	return []Entry{e}
}

func isBinary(field any) bool {
	text, _ := field.(string)
	return !utf8.ValidString(text)
}
