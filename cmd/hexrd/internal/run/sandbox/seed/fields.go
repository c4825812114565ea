package seed

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Selection is the part of a user's file that a sandbox gets.
type Selection struct {
	File
	Omitted []string // the names of fields that it does not get, or not in full

	project  string
	settings Settings
}

// Select returns the listed fields of the user's file. Its error does not quote the text.
func (f File) Select(text []byte, project string) (*Selection, error) {
	s := &Selection{File: f, project: project, settings: f.Fixed}
	if f.Fixed != nil {
		return s, nil
	}
	all, err := f.Format.decode(text)
	if err != nil {
		return nil, errors.New("invalid syntax")
	}
	s.settings = s.selectIn(nil, all)
	s.Omitted = slices.Compact(s.Omitted)
	return s, nil
}

func (s *Selection) selectIn(parent []string, all Settings) Settings {
	kept := Settings{}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		path, value := append(slices.Clip(parent), key), all[key]
		table, isTable := value.(Settings)
		listed, leadsOn := s.match(s.Rules+" "+s.Choices, path, value)
		foreign, _ := s.match(s.Foreign, path, value)
		inServers := s.Servers != "" && path[0] == s.Servers
		isServer := inServers && len(path) == 2
		if isServer && table["enabled"] == false { // it needs no env, and a profile's entry must still turn the server off
			maps.DeleteFunc(table, func(key string, _ any) bool { return !slices.Contains(strings.Fields(serverFields), key) })
		}
		switch {
		case isServer && isPlainServer(table):
			kept[key] = value
		case listed:
			if value = s.clean(path, value); value != nil {
				kept[key] = value
			}
		case isTable && (leadsOn || inServers && len(path) == 1):
			if table = s.selectIn(path, table); len(table) > 0 {
				kept[key] = table
			}
		case !foreign:
			s.omit("", path)
		}
	}
	return kept
}

// isPlainServer reports whether an MCP server can be copied whole. Without its env or headers it would not be the same server.
func isPlainServer(server Settings) bool {
	for key, value := range server {
		if table, ok := value.(Settings); ok && len(table) == 0 {
			continue
		}
		if slices.Contains(strings.Fields(serverToolLists), key) {
			continue
		}
		if !slices.Contains(strings.Fields(serverFields), key) || mayHoldCredential(fmt.Sprint(value)) {
			return false
		}
	}
	return len(server) > 0
}

// clean applies Clean to all text in a value. It returns nil if nothing is left.
func (s *Selection) clean(path []string, value any) any {
	switch v := value.(type) {
	case string:
		text, ok := Clean(v)
		if restricts, _ := s.match(s.Restrictions, path, v); restricts {
			text, ok = cleanRestriction(v)
		}
		if !ok {
			s.omit("an entry of ", path)
			return nil
		}
		if text != v {
			s.omit("the login in ", path)
		}
		return text
	case []any:
		for i := range v {
			v[i] = s.clean(path, v[i])
		}
		return slices.DeleteFunc(v, func(entry any) bool { return entry == nil })
	case Settings:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if v[key] = s.clean(append(slices.Clip(path), key), v[key]); v[key] == nil {
				delete(v, key)
			}
		}
	}
	return value
}

func (s *Selection) omit(part string, path []string) {
	name := strings.Join(path, ".")
	if mayHoldCredential(name) {
		name = "another field"
	}
	s.Omitted = append(s.Omitted, part+name)
}

// match reports whether one of the fields is at path, and whether one is below it.
func (s *Selection) match(fields string, path []string, value any) (at, below bool) {
	for field := range strings.FieldsSeq(fields) {
		field, only, hasValue := strings.Cut(field, "=")
		switch parts := strings.Split(field, "."); {
		case len(parts) < len(path) || !slices.EqualFunc(parts[:len(path)], path, s.matchKey):
		case len(parts) > len(path):
			below = true
		case !hasValue || value == only:
			at = true
		}
	}
	return at, below
}

func (s *Selection) matchKey(pattern, key string) bool {
	if prefix, suffix, wild := strings.Cut(pattern, "*"); wild {
		return strings.HasPrefix(key, prefix) && strings.HasSuffix(key, suffix)
	}
	return key == pattern || pattern == "PROJECT" && key == s.project
}

// merge returns the sandbox's settings without their rules, and with the user's settings on top.
func (s *Selection) merge(parent []string, inside, users Settings) Settings {
	merged := Settings{}
	maps.Copy(merged, users)
	for key, value := range inside {
		path := append(slices.Clip(parent), key)
		isRule, _ := s.match(s.Rules+" "+s.Servers, path, value)
		table, isTable := value.(Settings)
		usersTable, both := users[key].(Settings)
		switch {
		case isRule:
		case isTable && (both || users[key] == nil):
			merged[key] = s.merge(path, table, usersTable)
		case users[key] == nil:
			merged[key] = value
		}
	}
	return merged
}
