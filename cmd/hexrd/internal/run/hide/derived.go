package hide

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/keyprefix"
)

// minPart is the length from which a part of a key does not appear in other text by chance.
const minPart = 8

var plainWords = regexp.MustCompile(`^[A-Z]?[a-z_.:-]*$`)

// noteDerived notes what the client seems to compute from a key, and would then compute from the placeholder.
func (c *call) noteDerived(fields []field, all []*key) {
	if c.key.hidden() {
		return
	}
	public := keyprefix.Public(c.key.needle, c.target)
	for _, f := range fields {
		switch text := withoutKeys(f.text, all); { // two keys of one account may have a part in common
		case text == "", strings.Contains(unescape(text), c.key.needle), c.basicToken() != "" && f.header() == "Authorization":
		case c.key.hasPartIn(text, public) || string(c.brokered.Mask([]byte(text))) != text:
			c.block("also gets a part or an encoding of it in " + strings.Replace(f.what, "longer ", "", 1))
		}
	}
}

func withoutKeys(text string, keys []*key) string {
	for _, k := range keys {
		if whole := cmp.Or(k.needle, k.value); text == whole || len(whole) >= minPart {
			text = strings.ReplaceAll(text, whole, "")
		}
	}
	return text
}

// partsOf returns the pieces of keys such as ID.SECRET, as keys to search a body for. It leaves out those in other variables.
func partsOf(calls []*call, all []*key) map[*key]*use {
	parts := map[*key]*use{}
	for _, c := range calls {
		for _, run := range keyprefix.Runs(strings.TrimPrefix(c.key.needle, keyprefix.Public(c.key.needle, c.target))) {
			elsewhere := func(k *key) bool { return k.needle != c.key.needle && strings.Contains(k.value, run) }
			if len(run) >= minPart && !plainWords.MatchString(run) && !slices.ContainsFunc(all, elsewhere) {
				parts[&key{needle: run}] = c.use
			}
		}
	}
	return parts
}

// basicToken returns the request's Basic credentials in base64, if it has any.
func (c *call) basicToken() string {
	if _, _, ok := c.watched.BasicAuth(); !ok {
		return ""
	}
	return c.watched.Header.Get("Authorization")[len("Basic "):]
}

// hasPartIn reports whether a field has more of the key than the public prefix, which its placeholder keeps.
func (k *key) hasPartIn(text, public string) bool {
	secret := k.needle[len(public):]
	if hint := strings.Trim(text, ".*:"); len(hint) >= minRevealed && !strings.Contains(public, hint) {
		isRun := slices.Contains(keyprefix.Runs(secret), hint) && !plainWords.MatchString(hint)
		if isRun || strings.HasPrefix(k.needle, hint) || strings.HasSuffix(k.needle, hint) {
			return true
		}
	}
	if public != "" && strings.Contains(text, k.needle[:max(minPart, len(public)+2)]) {
		return true
	}
	for i := range len(secret) - minPart + 1 {
		if part := secret[i : i+minPart]; strings.Contains(text, part) && !plainWords.MatchString(part) {
			return true
		}
	}
	return false
}
