package seed

import (
	"regexp"
	"strings"
	"sync"
)

var patterns = sync.OnceValue(func() (p struct{ login, labeled, word, random *regexp.Regexp }) {
	p.login = regexp.MustCompile(`://[^/\s]*@`)
	p.labeled = regexp.MustCompile(`(?i)(key|token|secret|passw[a-z]*)["']?\s*[=:]\s*["']?\w|[\s\[]--?[\w-]*(key|token|secret|pass[a-z]*)\s+["']?\w|` +
		`authorization:\s*\w+ \w|\s(-u|--user)\s*["']?\w+:\w`)
	p.word = regexp.MustCompile(`[\w-]{20,}`)
	p.random = regexp.MustCompile(`[[:alnum:]]{20}|-[[:xdigit:]]{12}|[a-z].*[A-Z]|[A-Z].*[a-z]`)
	return p
})

// mayHoldCredential is a second check, for listed fields. An agent saves an approved command as a rule, with any key in it.
func mayHoldCredential(text string) bool {
	p := patterns()
	for _, word := range p.word.FindAllString(text, -1) {
		if strings.ContainsAny(word, "0123456789") && p.random.MatchString(word) {
			return true
		}
	}
	return p.login.MatchString(text) || p.labeled.MatchString(text)
}

// Clean returns a value without the logins in its URLs, or false if it may hold another credential. A private package index thus
// stays, and the public one does not take its place.
func Clean(text string) (_ string, ok bool) {
	text = patterns().login.ReplaceAllString(text, "://")
	return text, !mayHoldCredential(text)
}
