// Package importer copies secrets from .env files and other stores into a cluster. Every import reads its whole source into entries,
// checks them in a Plan, and only then writes. Errors name secrets, and never quote a value.
package importer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/kvdata"
)

// Entry is a secret as its source has it. It has Fields, or else a single Value.
type Entry struct {
	Path    string
	Fields  kvdata.Data
	Value   []byte
	Labels  map[string]string
	Skipped string          // why there is nothing to import, which is no fault
	Err     error           // why it can't be imported
	At      dotenv.Position // only in a .env file

	MappedFrom string              // its name in the source, if Config.MapNames changed it
	Unchanged  bool                // the cluster has this value, and a new version would only push out an older one
	Stored     *hexrv1.PutResponse // the version that has the value, once there is one

	object    bool    // Value is the JSON of the fields
	unfilled  bool    // its line in a .env file is empty, or has a sample
	undecoded rawJSON // an object that is too large unless it is split

	replaces *hexrv1.SecretInfo // the version that it replaces, if that may be a key

	// Only an import into the dev cluster sets these.
	verdict   visibility.Verdict
	binding   *hexrv1.Binding // nil: the program gets the value
	commented bool            // a comment names the binding's hosts
	advice    string          // without a binding: the command that hides the value, or why none does
	writer    *client.Client  // nil: the caller
	routine   bool            // a dev cluster accepts it, so a rehearsal would only clutter the audit
	sameValue bool            // the stored value is readable and equal, although the binding may change
	marked    bool            // its line starts with dotenv.Marker

	hasPlaceholder  bool   // Value has the placeholder of a hidden key, on purpose
	getsPlaceholder bool   // the import has put it there, instead of that key
	leaked          uint64 // the stored version, if that holds a hidden key

	// Only a Copy sets these.
	origin      *hexrv1.SecretInfo // in the dev cluster; nil for a line of a file
	before      *hexrv1.SecretInfo // what its scope at the destination has, or nil
	limitBefore *hexrv1.Limit      // what a hidden key would keep or inherit there
	terms       string             // its limit and expiry, for the table
}

// flatten turns an entry's fields into one value, or with split into an entry each.
func (e Entry) flatten(split bool) (flat []Entry) {
	switch {
	case split && e.undecoded != nil:
		for name, text := range members(e.undecoded) {
			var field any
			err := decodeExactly(text, &field)
			value, invalid := kvdata.FieldValue(field)
			flat = append(flat, Entry{Path: e.Path + "/" + name, Value: value, Err: cmp.Or(err, invalid)})
		}
		return flat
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

// FromVariable returns the entry for a line of a .env file.
func FromVariable(v dotenv.Variable) Entry {
	return Entry{Path: v.Name, Value: []byte(v.Value), At: v.At, unfilled: v.IsUnfilled(), marked: v.Marked}
}

// locate adds the entry's origin to an error.
func (e *Entry) locate(err error) error {
	if e.At.Line == 0 {
		return fmt.Errorf("%s: %w", e.Path, err)
	}
	return fmt.Errorf("%s: %s: %w", e.At, e.Path, err)
}

// HasSample reports whether the value, or one of its fields, is a sample that must not replace a secret, or else a setting.
func (e *Entry) HasSample(setting bool) bool {
	for name, field := range e.Fields {
		if text, _ := field.(string); dotenv.IsSampleFor(len(e.Fields) > 1 && !visibility.HasSecretName(name), text) {
			return true
		}
	}
	return dotenv.IsSampleFor(setting, string(e.Value))
}

// hasEmptyField reports whether one of the entry's fields is null or blank.
func (e *Entry) hasEmptyField() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(e.Fields)), func(field any) bool {
		text, isText := field.(string)
		return field == nil || isText && strings.TrimSpace(text) == ""
	})
}

// isEmpty reports whether the entry's only value is blank.
func (e *Entry) isEmpty() bool {
	return len(e.Fields) == 1 && e.hasEmptyField() || len(bytes.TrimSpace(e.Value)) == 0
}

// unresolved names the other tool whose reference or ciphertext is the value, or one of its fields.
func (e *Entry) unresolved() string {
	what := dotenv.Unresolved(e.Value)
	for _, name := range slices.Sorted(maps.Keys(e.Fields)) {
		text, _ := e.Fields[name].(string)
		what = cmp.Or(what, dotenv.Unresolved([]byte(text)))
	}
	return what
}
