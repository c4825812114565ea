package binding

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const label = `[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?`

var (
	dnsLabel   = lazyregexp.New(`^` + label + `$`)
	dnsName    = lazyregexp.New(`^(` + label + `\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`) // no IP address ends with a letter after its last dot
	word       = lazyregexp.New(`^[A-Za-z0-9._-]+$`)
	methodName = lazyregexp.New(`^[A-Z-]{1,32}$`)
	headerName = lazyregexp.New("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")
)

// isHost: a whole DNS name, with a dot.
func isHost(s string) bool { return len(s) <= maxHost && dnsName.MatchString(s) }

func isWord(s string) bool { return word.MatchString(s) && s != "." && s != ".." }

func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// graphic: printable, and without spaces.
func graphic(s string) bool { return s != "" && printable(s) && !strings.Contains(s, " ") }

// isPath: the path of a URL as it is sent.
func isPath(s string) bool {
	return strings.HasPrefix(s, "/") && graphic(s) && !strings.ContainsAny(s, "?#")
}

// isPrefix: whole segments of a path, or nothing.
func isPrefix(s string) bool {
	return s == "" || isPath(s) && !strings.HasSuffix(s, "/") && unambiguous(s) && !hasEncodedDot(s)
}

func hasEncodedDot(path string) bool { return strings.Contains(strings.ToLower(path), "%2e") }

// lookalikes replaces what Unicode's NFKC turns into a dot, a percent sign, or the end of a segment or path. They are listed, since Go's
// tables change between versions. A full-width semicolon is common in titles, so it only ends a segment and is not refused.
var lookalikes = strings.NewReplacer(
	"\u2024", ".", "\u2025", ".", "\u2026", ".", "\ufe19", ".", "\ufe30", ".", "\ufe52", ".", "\uff0e", ".",
	"\ufe6a", "%", "\uff05", "%",
	"\ufe16", "?", "\ufe56", "?", "\uff1f", "?", "\u2047", "?", "\u2048", "?", "\ufe5f", "#", "\uff03", "#",
	"\uff0f", "/", "\uff3c", "/", "\ufe68", "/", "\u037e", "/", "\ufe14", "/", "\ufe54", "/", "\uff1b", "/",
)

// unambiguous reports whether all servers find the same segments in a path. Some climb up at "..", and
// some decode a path twice, merge slashes, or end a segment at a semicolon.
func unambiguous(path string) bool {
	decoded, err := url.PathUnescape(path)
	decoded = lookalikes.Replace(decoded)
	if err != nil || !utf8.ValidString(decoded) || strings.ContainsAny(decoded, `%;\`) {
		return false
	}
	segments := strings.Split(decoded, "/")[1:]
	for i, s := range segments {
		name := s
		if end := strings.IndexAny(s, "?#"); end > 0 { // as a server reads it that decodes before it parses
			name = s[:end]
		}
		if strings.Trim(name, ". ") == "" && (s != "" || i < len(segments)-1) { // "", ".", "..", ".. "; but a slash may end the path
			return false
		}
		if strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return false
		}
	}
	return true
}
