package importer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/hexrdev/hexrd/internal/kvdata"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// maxExport is larger than textfile.MaxSize, because an export holds thousands of secrets.
const maxExport = 128 << 20

// readExport returns the text of an export, however it was saved.
func readExport(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxExport+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxExport {
		return nil, fmt.Errorf("the input is larger than %d MiB: import it in parts", maxExport>>20)
	}
	text, err := textfile.Decode(data)
	switch {
	case err != nil:
		return nil, err
	case len(bytes.TrimSpace(text)) == 0:
		return nil, errors.New("the input is empty")
	case !utf8.Valid(text):
		return nil, errors.New("the input is not UTF-8: save it as UTF-8")
	}
	return text, nil
}

// ReadJSON reads an object that maps names to values, a list of names and values, or a secret tool's output.
func ReadJSON(r io.Reader) ([]Entry, error) {
	text, err := readExport(r)
	if err != nil {
		return nil, err
	}
	if err := checkJSONSize(text); err != nil {
		return nil, err
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return nil, fmt.Errorf("line %d is not valid JSON", 1+bytes.Count(text[:max(syntax.Offset-1, 0)], []byte("\n")))
	}
	decoder := json.NewDecoder(bytes.NewReader(text)) // a map would hide a name that appears twice
	switch opening, _ := decoder.Token(); opening {
	case json.Delim('['):
		return readItems(listOf(text))
	case json.Delim('{'):
		entries, known, err := readShape(documentShapes, objectOf(text))
		if err != nil {
			return nil, err
		}
		own, err := readMembers(decoder, func(name string) bool { return known && slices.Contains(toolMembers, name) })
		return append(entries, own...), err
	}
	return nil, errors.New(`expected {"NAME": VALUE, ...} or [{"key": NAME, "value": VALUE}, ...]`)
}

func readMembers(decoder *json.Decoder, skip func(name string) bool) (entries []Entry, _ error) {
	for decoder.More() {
		key, _ := decoder.Token()
		name, _ := key.(string)
		var value json.RawMessage
		if decoder.Decode(&value) != nil {
			return nil, fmt.Errorf("member %d is not valid JSON", len(entries)+1)
		}
		if skip(name) {
			continue
		}
		entries = append(entries, jsonEntry(name, unwrap(value)))
	}
	return entries, nil
}

func readItems(items []json.RawMessage) (entries []Entry, _ error) {
	for i, item := range items {
		found, known, err := readShape(itemShapes, objectOf(item))
		if !known || err != nil {
			return nil, cmp.Or(err, fmt.Errorf(`item %d needs a "key" and a "value"`, i+1))
		}
		entries = append(entries, found...)
	}
	return entries, nil
}

// decodeExactly refuses what encoding/json would silently drop or replace, since that would change a secret.
func decodeExactly(text []byte, into any) error {
	if protojson.Unmarshal(text, &structpb.Value{}) != nil {
		return errors.New("its JSON has a duplicate key, invalid Unicode or a number that is out of range")
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

func jsonEntry(name string, text json.RawMessage) Entry {
	var value any
	e := Entry{Path: name, Err: decodeExactly(text, &value)}
	if e.Err != nil {
		return e
	}
	switch value := value.(type) {
	case nil:
		e.Skipped = "it is null"
	case map[string]any:
		e.Fields = value
	default:
		e.Value, e.Err = kvdata.FieldValue(value)
	}
	return e
}
