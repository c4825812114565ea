package seed

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
)

// Settings are the fields of a file, or of a table in it.
type Settings = map[string]any

// Format reads and writes a kind of file. Its errors may quote the text.
type Format interface {
	decode(text []byte) (Settings, error)
	encode(Settings) ([]byte, error)
}

type tomlFormat struct{}

func (tomlFormat) decode(text []byte) (s Settings, err error) {
	err = toml.Unmarshal(text, &s)
	return s, err
}

func (tomlFormat) encode(s Settings) ([]byte, error) { return toml.Marshal(s) }

// jsonFormat accepts comments, as Gemini CLI does.
type jsonFormat struct{}

func (jsonFormat) decode(text []byte) (s Settings, err error) {
	if !json.Valid(text) {
		text = bytes.TrimSpace(regexp.MustCompile(`("(?:[^"\\]|\\.)*")|//.*|(?s:/\*.*?\*/)`).ReplaceAll(text, []byte("$1")))
	}
	if len(text) > 0 {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

func (jsonFormat) encode(s Settings) ([]byte, error) { return json.MarshalIndent(s, "", "  ") }

// iniFormat is npm's dialect, or else pip's, which has continuation lines and also separates with a colon.
type iniFormat struct{ python bool }

func (f iniFormat) decode(text []byte) (Settings, error) {
	all, separators := Settings{}, "="
	if f.python {
		separators = "=:"
	}
	section, key, keyIndent := all, "", 0
	for line := range strings.Lines(string(text)) {
		indent := len(line) - len(strings.TrimLeft(line, " \t"))
		line = strings.TrimSpace(line)
		switch at := strings.IndexAny(line, separators); {
		case line == "" || line[0] == '#' || line[0] == ';':
		case f.python && key != "" && indent > keyIndent:
			section[key] = fmt.Sprint(section[key], " ", line)
		case line[0] == '[':
			section, key = Settings{}, ""
			all[strings.Trim(line, "[]")] = section
		case at < 0:
			section[line] = "true"
		default:
			if key, keyIndent = strings.TrimSpace(line[:at]), indent; f.python {
				key = strings.ReplaceAll(strings.ToLower(key), "_", "-")
			}
			section[key] = strings.TrimSpace(line[at+1:])
		}
	}
	return all, nil
}

func (iniFormat) encode(s Settings) ([]byte, error) { return []byte(iniText(s)), nil }

func iniText(s Settings) string {
	var fields, sections string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		if section, ok := s[key].(Settings); ok {
			sections += "[" + key + "]\n" + iniText(section)
		} else {
			fields += key + "=" + strings.TrimSpace(fmt.Sprint(s[key])) + "\n"
		}
	}
	return fields + sections
}
