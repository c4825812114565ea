package targets

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// minToken is longer than Slack's IDs, which precede a webhook's key.
const minToken = 14

var wordsOrNumber = lazyregexp.New(`^(\d+|[A-Za-z][a-z]{0,14}\d?(([._-][A-Za-z]|[A-Z][a-z]{2})[a-z]{0,14}\d?)*)$`)

// HasToken reports whether a segment of a URL's path may be a credential.
func HasToken(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(segment string) bool {
		return len(segment) >= minToken && !wordsOrNumber.MatchString(segment)
	})
}
