// Package pathkey finds the key that a target puts into a URL's path. The stored value is either that key, or a webhook's whole URL.
package pathkey

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// minKey is the length that nodes require of any brokered value, so that it can be masked.
const minKey = 8

// Pattern returns a target's prefix for display. For a key in the path, it adds that segment, as in /file/bot{}.
func Pattern(t *hexrv1.Target) string {
	if t.GetPlace() != hexrv1.Place_PATH {
		return t.GetPrefix()
	}
	return t.GetPrefix() + "/" + t.GetBefore() + "{}"
}

// InURL reports whether a target puts its key into the request's path or query.
func InURL(t *hexrv1.Target) bool {
	return t.GetPlace() == hexrv1.Place_PATH || t.GetPlace() == hexrv1.Place_QUERY
}

// IsURL reports whether a value is a URL rather than a bare key.
func IsURL(value string) bool { return strings.Contains(value, "://") }

// Key returns the unescaped key in a value. It fails for a URL that does not end with a key at the target's position.
func Key(t *hexrv1.Target, value string) (key string, ok bool) {
	if !IsURL(value) {
		return value, true
	}
	u, err := url.Parse(value)
	if err != nil || u.Scheme != "https" || u.User != nil || strings.ContainsAny(value, "?#") ||
		!strings.EqualFold(u.Hostname(), t.GetHost()) || cmp.Or(u.Port(), "443") != strconv.Itoa(int(cmp.Or(t.GetPort(), 443))) {
		return "", false
	}
	escaped, found := strings.CutPrefix(u.EscapedPath(), t.GetPrefix()+"/"+t.GetBefore())
	key, err = url.PathUnescape(escaped)
	if !found || err != nil || strings.Contains(escaped, "/") || len(key) < minKey {
		return "", false
	}
	return key, true
}
