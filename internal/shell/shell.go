// Package shell quotes text for a POSIX shell.
package shell

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

var plain = regexp.MustCompile(`^[\w./:-]+$`)

// Quote puts text into single quotes.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// Word quotes text only if it needs it, for a command that the user may paste. The result has no control characters.
func Word(text string) string {
	if plain.MatchString(text) {
		return text
	}
	if !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return Quote(text)
	}
	var format []byte // for printf, since not every sh has $'...'
	for _, b := range []byte(text) {
		if b != '-' && plain.Match([]byte{b}) {
			format = append(format, b)
		} else {
			format = fmt.Appendf(format, `\%03o`, b)
		}
	}
	return `"$(printf '` + string(format) + `')"`
}
