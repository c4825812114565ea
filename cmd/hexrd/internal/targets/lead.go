package targets

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/pathkey"
)

const (
	minSecret      = 20 // characters of a value that its lead never reveals
	maxPrefixWords = 3
)

var (
	placeholder = regexp.MustCompile(`^\S*` + hexrv1.PlaceholderMark + `[\w.~-]+$`)
	randomEnd   = regexp.MustCompile(`[0-9a-f]{32}$`)
	firstWord   = regexp.MustCompile(`^[A-Za-z\d]+[_-]`)
	prefixWord  = regexp.MustCompile(`^[a-z]{1,12}(\d{1,2}[a-z]?)?$`) // such as sk, api03 or e2b
	hexGroup    = regexp.MustCompile(`^[0-9a-f]{4,}$`)                // of a UUID
	accountID   = regexp.MustCompile(`^\d{1,16}:`)                    // Telegram's clients parse their bot's ID

	errWebhook = errors.New("the value is a URL, so only its last segment is hidden. That needs at least 20 characters and no query, " +
		"and the binding must name the rest: --to https://HOST/PATH --path '{}'")
)

// Lead returns the lead for a value with the targets of b: the value's public prefix, which clients may check, and 32 random
// characters, so that outsiders can't guess the placeholder. It reuses those of before, the secret's current binding, which may be
// nil. A hash of the value would be stable too, but would let an agent test guesses.
//
// For a webhook, value is the whole URL, which is also what is stored.
func Lead(value string, b, before *hexrv1.Binding) string {
	random := randomEnd.FindString(before.GetLead())
	if random == "" {
		var bytes [16]byte
		_, _ = rand.Read(bytes[:]) // it never fails
		random = hex.EncodeToString(bytes[:])
	}
	return publicPrefix(value, b) + random
}

// ForValue returns the binding to store with a value. If b has any lead or a path target, that is a copy with the value's Lead.
// Otherwise it is b. It fails for a webhook's URL that brokers could not send under b.
func ForValue(value string, b, before *hexrv1.Binding) (*hexrv1.Binding, error) {
	if b.GetExchange() != nil || b.GetLead() == "" && !slices.ContainsFunc(b.GetTargets(), isPath) {
		return b, nil
	}
	if pathkey.IsURL(value) && slices.ContainsFunc(b.GetTargets(), isPath) && publicPrefix(value, b) == "" {
		return nil, errWebhook
	}
	b = proto.CloneOf(b)
	b.Lead = Lead(value, b, before)
	return b, nil
}

// Fits reports whether a value has the URL or the prefix that a stored binding was made for.
func Fits(value string, b *hexrv1.Binding) bool {
	_, err := ForValue(value, b, b)
	return err == nil && (!randomEnd.MatchString(b.GetLead()) || strings.HasPrefix(value, randomEnd.ReplaceAllString(b.GetLead(), "")))
}

// IsPlaceholder reports whether a variable's value is a placeholder, with or without a lead. A base URL or a database's URL that
// only contains one is not.
func IsPlaceholder(value string) bool { return placeholder.MatchString(value) }

func isPath(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_PATH }

// publicPrefix returns the start of a value that only says what kind of key it is.
func publicPrefix(value string, b *hexrv1.Binding) string {
	head := value[:max(0, len(value)-minSecret)]
	for _, t := range b.GetTargets() {
		if !isPath(t) {
			continue
		}
		if key, ok := pathkey.Key(t, value); ok && pathkey.IsURL(value) && len(key) >= minSecret {
			return value[:strings.LastIndex(value, "/")+1] + t.GetBefore()
		}
		if id := accountID.FindString(head); id != "" {
			return id
		}
	}
	if strings.HasPrefix(head, "AIza") {
		return "AIza"
	}
	return prefixWords(head, b)
}

// prefixWords returns up to three lower-case words, and one more if it is a label of a bound host: clients read their region there.
func prefixWords(head string, b *hexrv1.Binding) (prefix string) {
	for n := 0; ; n++ {
		next := firstWord.FindString(head[len(prefix):])
		name := strings.TrimRight(next, "_-")
		inHost := func(t *hexrv1.Target) bool {
			return slices.Contains(strings.Split(t.GetHost(), "."), strings.ToLower(name))
		}
		switch {
		case n < maxPrefixWords && prefixWord.MatchString(name) && !hexGroup.MatchString(name):
			prefix += next
		case slices.ContainsFunc(b.GetTargets(), inHost):
			return prefix + next
		default:
			return prefix
		}
	}
}
