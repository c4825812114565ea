// Package keyprefix finds the start of a key that only says what kind of key it is. A lead shows that prefix, and a broker masks the rest.
package keyprefix

import (
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/pathkey"
	"github.com/hexrdev/hexrd/internal/presets"
)

// MinSecret is the number of characters that always follow a public prefix.
const MinSecret = 20

const (
	maxPrefixWords = 3
	minRandom      = 12 // letters and digits outside of words, without which a value counts as a passphrase
)

var (
	firstWord  = regexp.MustCompile(`^[A-Za-z\d]+[_-]`)
	prefixWord = regexp.MustCompile(`^[a-z]{1,12}(\d{1,2}[a-z]?)?$`) // such as sk, api03 or e2b
	hexGroup   = regexp.MustCompile(`^[0-9a-f]{4,}$`)                // of a UUID
	accountID  = regexp.MustCompile(`^\d{1,16}:`)                    // Telegram's clients parse their bot's ID
	runs       = regexp.MustCompile(`[A-Za-z\d]+`)
	word       = regexp.MustCompile(`^\d{0,4}(([A-Z]?[a-z]{2,})*|[A-Z]+|[a-z])\d{0,4}$`) // such as horse, BatteryStaple7 or 2024
)

// Public returns the public prefix of a value that is sent to the targets. That of a webhook is its URL up to the key.
func Public(value string, targets ...*hexrv1.Target) string {
	head := value[:max(0, len(value)-MinSecret)]
	for _, t := range targets {
		if t.GetPlace() != hexrv1.Place_PATH {
			continue
		}
		if key, ok := pathkey.Key(t, value); ok && pathkey.IsURL(value) && len(key) >= MinSecret {
			return value[:strings.LastIndex(value, "/")+1] + t.GetBefore()
		}
		if id := accountID.FindString(head); id != "" {
			return id
		}
	}
	switch {
	case strings.HasPrefix(head, "AIza"):
		return "AIza"
	case isMadeOfWords(value): // its first words are as secret as its last. A service's key can look like that by chance
		return presets.KnownPrefix(prefixWords(head, targets))
	}
	return prefixWords(head, targets)
}

// Runs returns the runs of letters and digits in a text.
func Runs(text string) []string { return runs.FindAllString(text, -1) }

func isMadeOfWords(value string) bool {
	return len(strings.Join(slices.DeleteFunc(Runs(value), word.MatchString), "")) < minRandom
}

// prefixWords returns up to three lower-case words, and one more if it is a label of a bound host: clients read their region there.
func prefixWords(head string, targets []*hexrv1.Target) (prefix string) {
	for n := 0; ; n++ {
		next := firstWord.FindString(head[len(prefix):])
		name := strings.TrimRight(next, "_-")
		inHost := func(t *hexrv1.Target) bool {
			return slices.Contains(strings.Split(t.GetHost(), "."), strings.ToLower(name))
		}
		switch {
		case n < maxPrefixWords && prefixWord.MatchString(name) && !hexGroup.MatchString(name):
			prefix += next
		case slices.ContainsFunc(targets, inHost):
			return prefix + next
		default:
			return prefix
		}
	}
}
