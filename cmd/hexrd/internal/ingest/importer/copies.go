package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// A key is not hidden while another variable holds it, as AUTH=Bearer ${OPENAI_API_KEY} does. Such a copy gets the placeholder.

// movedKey is a hidden key whose value the import knows.
type movedKey struct {
	name, value, placeholder string
	inactive                 bool   // so it replaces no copy that a program gets
	stored                   string // its path, if the import does not put it
}

type movedKeys []movedKey

func (keys movedKeys) has(value string) bool {
	return slices.ContainsFunc(keys, func(k movedKey) bool { return k.value == value })
}

// continuesPlaceholder matches the text that a placeholder would swallow as a part of its path.
var continuesPlaceholder = lazyregexp.New(`^(?:[\w~-]|\.[\w~-])`)

// replaceIn returns a text with each key replaced by its placeholder. withInactive includes the inactive keys.
func (keys movedKeys) replaceIn(text string, withInactive bool) string {
	longestFirst := func(a, b movedKey) int { return cmp.Compare(len(b.value), len(a.value)) }
	var present movedKeys
	for _, k := range keys {
		if (withInactive || !k.inactive) && strings.Contains(text, k.value) {
			present = append(present, k)
		}
	}
	slices.SortStableFunc(present, longestFirst)
	for _, k := range present {
		pieces := strings.Split(text, k.value)
		text = pieces[0]
		for _, rest := range pieces[1:] {
			if continuesPlaceholder.MatchString(rest) { // a longer word, which starts like the key
				text += k.value + rest
			} else {
				text += k.placeholder + rest
			}
		}
	}
	return text
}

// knownKeys returns the keys that the entries hide, and the stored ones that a receipt finds in the texts.
func (p planner) knownKeys(entries []*Entry, texts []string) (keys movedKeys) {
	stored, replaced := maps.Clone(p.kept.All), map[string]bool{}
	for _, e := range entries {
		if e.bringsKey() {
			keys = append(keys, movedKey{name: e.Path, value: string(e.Value), placeholder: targets.Placeholder(e.Path, e.binding)})
			replaced[e.Path] = true
		}
	}
	for path := range stored {
		if replaced[path] || p.activated[envfiles.VariableOf(path)] == stored[path] {
			delete(stored, path)
		}
	}
	finder := receipts.NewFinder(cmp.Or(p.Dir, p.prod.DevDir), maps.Values(stored))
	for _, text := range texts {
		found := finder.Find(text)
		for _, path := range slices.Sorted(maps.Keys(found)) {
			if name := envfiles.VariableOf(path); !keys.has(found[path]) {
				keys = append(keys, movedKey{name, found[path], targets.Placeholder(name, stored[path].GetBinding()), name != path, path})
			}
		}
	}
	return keys
}

// replaceCopies gives the placeholder to each readable variable that holds a hidden key. It adds entries for the stored ones.
func (p planner) replaceCopies(entries []Entry) ([]Entry, error) {
	readable := maps.Clone(p.kept.Plain)
	for _, v := range p.env.Variables() {
		readable[v.Name] = v.Value
	}
	if err := p.keepNeededKeys(entries, readable); err != nil {
		return nil, err
	}
	var all []*Entry
	for i := range entries {
		all = append(all, &entries[i])
	}
	keys := p.knownKeys(all, slices.Concat(slices.Collect(maps.Values(readable)), slices.Collect(maps.Values(p.kept.Plain))))
	withPlaceholders := func(name, value string) string {
		if envfiles.NeedsValue(name, value) {
			return value
		}
		return keys.replaceIn(value, false)
	}
	for _, e := range all {
		if value := string(e.Value); e.binding == nil && e.Skipped == "" {
			e.Value = []byte(withPlaceholders(e.Path, value))
			e.getsPlaceholder = string(e.Value) != value
			e.hasPlaceholder = e.getsPlaceholder || p.hasOnlyKnownPlaceholders(value, all)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.kept.Plain)) {
		value := withPlaceholders(name, p.kept.Plain[name])
		if value == p.kept.Plain[name] || p.kept.All[name].GetScope() != p.scope() {
			continue
		}
		i := slices.IndexFunc(entries, func(e Entry) bool { return e.Path == name })
		if i < 0 {
			i, entries = len(entries), append(entries, Entry{Path: name, Value: []byte(value), getsPlaceholder: true, hasPlaceholder: true})
		}
		if entries[i].binding == nil {
			entries[i].leaked = p.kept.All[name].GetVersion()
		}
	}
	return entries, nil
}

// hasOnlyKnownPlaceholders reports whether a value has placeholders, and each names a key that is or becomes hidden.
func (p planner) hasOnlyKnownPlaceholders(value string, entries []*Entry) bool {
	found := p.secrets().Placeholders(value)
	return len(found) > 0 && !slices.ContainsFunc(found, func(one envfiles.Placeholder) bool {
		return one.Key == nil && !slices.ContainsFunc(entries, func(e *Entry) bool { return e.Path == one.Name && e.binding != nil })
	})
}

// keepNeededKeys leaves a new key readable if a variable has a copy for which a placeholder would not do. A key that is already
// hidden cannot become readable. readable has the values that the program would get, by variable.
func (p planner) keepNeededKeys(entries []Entry, readable map[string]string) error {
	hidden := map[string]bool{}
	for _, e := range entries {
		hidden[e.Path] = e.binding != nil
	}
	names := slices.Sorted(maps.Keys(readable))
	values := make([]parsedValue, len(names))
	for i, name := range names {
		values[i] = parseValue(readable[name])
	}
	for i := range entries {
		e := &entries[i]
		if !e.bringsKey() {
			continue
		}
		key, at := parseValue(string(e.Value)), -1
		for j, name := range names {
			if values[j].reveals(key) && !hidden[name] && p.needsCopy(name, readable[name], e) {
				at = j
				break
			}
		}
		switch {
		case at < 0:
		case !p.secrets().IsHidden(e.Path) && p.activated[e.Path] == nil:
			e.binding, e.advice = nil, "("+names[at]+" holds the same key, and cannot use a placeholder)"
			hidden[e.Path] = false
		case p.changesKey(e):
			return fmt.Errorf("%s: %s is hidden, but %s holds the same key, and cannot use a placeholder. Remove %[3]s, or give it a key of its own",
				e.At, e.Path, names[at])
		default:
			p.say("warning: %s holds the same key as %s, and the program can read it. Remove it, or give it a key of its own", names[at], e.Path)
		}
	}
	return nil
}

// needsCopy reports whether the import cannot give the placeholder to a variable that reveals an entry's key.
func (p planner) needsCopy(name, value string, key *Entry) bool {
	if name == key.Path {
		return false
	}
	if targets.Database(key.binding) != nil { // its placeholder works only in the URL that hexrd sets
		return visibility.Judge(visibility.Variable{Name: name, Value: value}).Kind != visibility.Plain
	}
	_, inFile := p.env.Lookup(name)
	return envfiles.NeedsValue(name, value) || !inFile && p.kept.All[name].GetScope() != p.scope()
}

// parsedValue is a value with the database password in it, if any. An import compares each value with each key, so it parses them once.
type parsedValue struct {
	text              string
	inURL, inKeywords string // the password, if the text is such a PostgreSQL connection string
}

func parseValue(text string) parsedValue {
	v := parsedValue{text: text}
	_, v.inURL, _ = pgurl.Parse(text)
	_, v.inKeywords = pgurl.Keywords(text)
	return v
}

// reveals reports whether v gives away a hidden value. For a PostgreSQL URL, that is its password. A short password or one such as
// "postgres" appears in unrelated text, so it must be all of the text or another connection string's password.
func (v parsedValue) reveals(hidden parsedValue) bool {
	if password := hidden.inURL; password != "" {
		if v.text == password || v.inKeywords == password || v.inURL == password || len(password) >= 12 && strings.Contains(v.text, password) {
			return true
		}
	}
	return strings.Contains(v.text, hidden.text)
}
