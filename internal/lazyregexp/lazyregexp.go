// Package lazyregexp compiles a global regular expression when it is first used, so that other commands start without that cost.
// It is for costly patterns: those with counted repetitions, Unicode classes or many alternatives.
package lazyregexp

import (
	"regexp"
	"sync"
)

// Regexp returns the compiled expression. It is safe for concurrent use.
type Regexp func() *regexp.Regexp

// New is regexp.MustCompile, but a malformed pattern panics only when it is used.
func New(pattern string) Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// MatchString reports whether s contains a match.
func (r Regexp) MatchString(s string) bool { return r().MatchString(s) }
