package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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

// ReadJSON reads an object that maps names to values, as Doppler exports it, or Infisical's list of key and value.
func ReadJSON(r io.Reader) ([]Entry, error) {
	text, err := readExport(r)
	if err != nil {
		return nil, err
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return nil, fmt.Errorf("line %d is not valid JSON", 1+bytes.Count(text[:max(syntax.Offset-1, 0)], []byte("\n")))
	}
	decoder := json.NewDecoder(bytes.NewReader(text)) // a map would hide a name that appears twice
	next := nextMember
	if opening, _ := decoder.Token(); opening == json.Delim('[') {
		next = nextItem
	} else if opening != json.Delim('{') {
		return nil, errors.New(`expected {"NAME": VALUE, ...} or [{"key": NAME, "value": VALUE}, ...]`)
	}
	var entries []Entry
	for decoder.More() {
		name, value, ok := next(decoder)
		if !ok {
			return nil, fmt.Errorf(`item %d needs a "key" and a "value"`, len(entries)+1)
		}
		entries = append(entries, jsonEntry(name, value))
	}
	return entries, nil
}

func nextMember(decoder *json.Decoder) (name string, value json.RawMessage, ok bool) {
	key, _ := decoder.Token()
	name, ok = key.(string)
	err := decoder.Decode(&value)
	return name, value, ok && err == nil
}

func nextItem(decoder *json.Decoder) (name string, value json.RawMessage, ok bool) {
	var item map[string]json.RawMessage
	err := decoder.Decode(&item)
	named := json.Unmarshal(item["key"], &name) == nil
	value, ok = item["value"]
	return name, value, ok && named && err == nil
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
