// Package shell quotes text for a POSIX shell.
package shell

import (
	"regexp"
	"strings"
)

var plain = regexp.MustCompile(`^[\w./:-]+$`)

// Quote puts text into single quotes.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// Word quotes text only if it needs it, for a command that the user may paste.
func Word(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return Quote(text)
}
