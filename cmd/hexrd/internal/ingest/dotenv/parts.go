package dotenv

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// Marker starts a line that only hexrd reads, because hexrd must change its value in each run. Other loaders see a comment.
const Marker = "# set by hexrd: "

var (
	reference      = lazyregexp.New(`\$\{([^}:]*)`)
	onlyReference  = lazyregexp.New(`^\$\{\w+(:-)?\}$`)
	assignmentLine = lazyregexp.New(`(?m)^[ \t]*(` + Marker + `)?[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=`)
)

// Part is a piece of a file that can hold a key: the value of an assignment, or a comment.
type Part struct {
	At     Position
	Name   string // of the variable; empty for a comment
	Text   string // as it is written, without its quotes
	Prefix string // before the assignment: Marker, or nothing
	Active bool   // no other assignment overrides this one

	quote       string // around Text: ', " or none
	start, line int    // where Text and Prefix start in the file's text
}

// Literal returns an assignment's value without expanding any ${NAME}.
func (p Part) Literal() string { return statement{quote: p.quote, raw: p.Text}.unescaped() }

// IsReference reports whether the value is only a ${NAME}, so that the line itself holds no key.
func (p Part) IsReference() bool { return onlyReference.MatchString(p.Text) }

// Escape returns the text that stands for a value inside this part.
func (p Part) Escape(value string) string {
	s := &scanner{left: p.quote + value + p.quote}
	quote, raw, err := s.value()
	if p.Name == "" || err == nil && s.left == "" && (statement{quote: quote, raw: raw}).unescaped() == value {
		return value
	}
	if p.quote == "" {
		return "'" + escape(value, "'") + "'"
	}
	return escape(value, p.quote)
}

func escape(value, quote string) string {
	return strings.NewReplacer(`\`, `\\`, quote, `\`+quote).Replace(value)
}

// source is a parsed file.
type source struct {
	file  string
	text  []byte
	parts []Part
}

// Parts returns those of all files, in order.
func (e *Env) Parts() (parts []Part) {
	for _, f := range e.sources {
		parts = append(parts, e.partsOf(f)...)
	}
	return parts
}

func (e *Env) partsOf(f source) []Part {
	parts := slices.Clone(f.parts)
	for i, p := range parts {
		parts[i].Active = p.Name != "" && e.assigned[p.Name].At == p.At
	}
	return parts
}

// Dependents returns the variables whose assignments refer to one of names, directly or through others.
func (e *Env) Dependents(names map[string]bool) map[string]bool {
	found := map[string]bool{}
	for _, p := range e.Parts() {
		for _, used := range reference().FindAllStringSubmatch(p.Text, -1) {
			if p.Name != "" && (names[used[1]] || found[used[1]]) {
				found[p.Name] = true
			}
		}
	}
	return found
}

// CommentedOut returns the variables that a file sets only after a Marker.
func CommentedOut(text []byte) (names []string) {
	set := map[string]bool{}
	for _, line := range assignmentLine().FindAllStringSubmatch(string(text), -1) {
		names, set[line[2]] = append(names, line[2]), set[line[2]] || line[1] == ""
	}
	return slices.DeleteFunc(names, func(name string) bool { return set[name] })
}
