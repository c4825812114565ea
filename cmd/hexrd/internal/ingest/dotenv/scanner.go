package dotenv

import (
	"errors"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// spaces are the white space of Python, without line ends.
const spaces = `\t\v\f\x1c-\x1f\x85\pZ`

const space = `[` + spaces + `]`

var (
	commentLine  = lazyregexp.New(`^` + space + `*(#.*)?(?:\n|$)`) // or an empty line, or the rest of one
	flagsComment = lazyregexp.New(`^#` + space + `*hexrd:` + space + `*(\p{Pd}.*)`)
	almostFlags  = lazyregexp.New(`(?i)^#\W*(hexrd?\W*\p{Pd}(to|header|basic|query|path|methods|lead|also-bearer|broker)\b|hexrd?\W+to\W+https:|--to[ =]https:)`)
	leftSide     = lazyregexp.New(`^` + space + `*(?:export` + space + `+)?('[^'\n]+'|[^'=#\n` + spaces + `][^=#\n` + spaces + `]*)` + space + `*(=?)`)
	bareName     = lazyregexp.New(`^[\pL\w.-]+$`)
	leadingSpace = lazyregexp.New(`^` + space + `*`)
	unquotedEnd  = lazyregexp.New(space + `+(?:#|\n|$)|\n|$`)

	inSingle = strings.NewReplacer(`\\`, `\`, `\'`, `'`)
	inDouble = strings.NewReplacer(`\\`, `\`, `\'`, `'`, `\"`, `"`, `\a`, "\a", `\b`, "\b", `\f`, "\f", `\n`, "\n", `\r`, "\r", `\t`, "\t", `\v`, "\v")

	errSyntax = errors.New("is not NAME=VALUE: a comment starts with #, and a multi-line value needs \"double quotes\"")
	errQuote  = errors.New(`has an unclosed quote, or text after the closing quote. Inside quotes, write \\ for a backslash`)
	errPEM    = errors.New("starts a multi-line value: put it in \"double quotes\"")
)

// statement is one assignment as it is written.
type statement struct {
	source     string // all of it, without the comment
	name       string
	quotedName bool
	bare       bool   // there is no =
	quote      string // around the value: ', " or none
	raw        string // the value, without those quotes
	comment    string

	rawFromEnd     int // how many bytes before the end of the file raw starts
	commentFromEnd int // likewise for comment
}

func (s statement) unescaped() string {
	switch s.quote {
	case `'`:
		return inSingle.Replace(s.raw)
	case `"`:
		return inDouble.Replace(s.raw)
	}
	return s.raw
}

// scanner splits a file into statements.
type scanner struct {
	left string
	at   Position // where left starts
	warn func(Position, string)

	stopsAtMarker bool                                        // a line with a Marker counts as a statement
	onComment     func(at Position, text string, fromEnd int) // gets each comment that has a line of its own; may be nil
}

// atMarker reports whether the next line is a Marker and a whole assignment.
func (s *scanner) atMarker() bool {
	rest, marked := strings.CutPrefix(s.left, Marker)
	if !marked || !s.stopsAtMarker {
		return false
	}
	rest, _, _ = strings.Cut(rest, "\n")
	st, err := (&scanner{left: rest}).statement()
	return err == nil && !st.bare
}

// takeComment consumes the rest of a line, if it has at most a comment. It returns the groups of commentLine, or nil, and how many
// bytes before the end of the file the comment starts.
func (s *scanner) takeComment() (groups []string, fromEnd int) {
	fromEnd = len(s.left)
	if groups = s.take(commentLine); groups != nil {
		fromEnd -= strings.Index(groups[0], groups[1])
	}
	return groups, fromEnd
}

func (s *scanner) advance(n int) (passed string) {
	passed, s.left = s.left[:n], s.left[n:]
	s.at.Line += strings.Count(passed, "\n")
	return passed
}

// take consumes the match of an anchored pattern and returns its groups, or nil.
func (s *scanner) take(pattern lazyregexp.Regexp) []string {
	groups := pattern().FindStringSubmatch(s.left)
	if groups != nil {
		s.advance(len(groups[0]))
	}
	return groups
}

// comments skips to the next statement, and returns the flags in the `# hexrd:` comments directly above it. Flags further up
// may belong to a variable that was commented out, and would send the next key to the wrong host.
func (s *scanner) comments() string {
	var flags []string
	var flagsAt Position
	for {
		at := s.at
		if s.atMarker() {
			return strings.Join(flags, " ")
		}
		line, fromEnd := s.takeComment()
		if line == nil {
			return strings.Join(flags, " ")
		}
		if s.onComment != nil && line[1] != "" {
			s.onComment(at, line[1], fromEnd)
		}
		if found := flagsComment().FindStringSubmatch(line[1]); found != nil {
			flags, flagsAt = append(flags, found[1]), at
		} else if almostFlags.MatchString(line[1]) {
			s.warn(at, "ignored with any flags above it, because a comment that hides a key must start with exactly `# hexrd: --`")
			flags = nil
		} else if flags != nil {
			s.warn(flagsAt, "ignored, because a `# hexrd:` comment must be directly above its variable")
			flags = nil
		}
		if strings.ContainsAny(line[1], lineSeparators) {
			s.warn(at, "this line "+separatorInComment)
		}
		if line[0] == "" {
			return ""
		}
	}
}

// statement reads an assignment or a bare name, up to the end of its last line.
func (s *scanner) statement() (st statement, err error) {
	start := s.left
	left := s.take(leftSide)
	if left == nil {
		return st, errSyntax
	}
	st.name, st.bare = left[1], left[2] == ""
	if st.quotedName = st.name[0] == '\''; st.quotedName {
		st.name = strings.Trim(st.name, "'")
	}
	st.rawFromEnd = len(s.left)
	if !st.bare {
		if st.quote, st.raw, err = s.value(); err != nil {
			return st, err
		}
	}
	if st.quote != "" || st.raw != "" { // a missing value belongs before the space that starts a comment
		st.rawFromEnd = len(st.raw) + len(st.quote) + len(s.left)
	}
	st.source = start[:len(start)-len(s.left)]
	rest, fromEnd := s.takeComment()
	switch {
	case st.bare && (rest == nil || !bareName.MatchString(st.name)):
		return st, errSyntax
	case rest == nil:
		return st, errQuote
	case st.quote == "" && strings.Contains(st.raw, "-----BEGIN") && !strings.Contains(st.raw, "-----END"):
		return st, errPEM // the next lines would pass for names
	}
	st.source, st.comment, st.commentFromEnd = st.source+leadingSpace().FindString(rest[0]), rest[1], fromEnd
	return st, nil
}

// value reads what follows an =.
func (s *scanner) value() (quote, raw string, err error) {
	padded := s.take(leadingSpace)[0] != ""
	switch {
	case s.left == "" || padded && s.left[0] == '#':
		return "", "", nil
	case s.left[0] != '\'' && s.left[0] != '"':
		return "", s.advance(unquotedEnd().FindStringIndex(s.left)[0]), nil
	}
	quote = s.advance(1)
	for i := 0; i < len(s.left); i++ {
		switch s.left[i] {
		case '\\':
			i++
		case quote[0]:
			return quote, s.advance(i + 1)[:i], nil
		}
	}
	return "", "", errQuote
}
