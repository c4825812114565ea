package pgurl

import (
	"regexp"
	"strings"
)

var (
	keyword = regexp.MustCompile(`^\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)*))`)
	escape  = regexp.MustCompile(`\\(.)`)
)

// Keywords reads libpq's other form of a connection string, such as "host=db.acme.com user=bot password=pw". The password is empty
// if text has none, or is not of that form.
func Keywords(text string) (host, password string) {
	values := map[string]string{}
	for text = strings.TrimSpace(text); text != ""; {
		m := keyword.FindStringSubmatch(text)
		if m == nil {
			return "", ""
		}
		values[m[1]], text = escape.ReplaceAllString(m[2]+m[3], "$1"), text[len(m[0]):]
	}
	if values["host"]+values["dbname"] == "" {
		return "", ""
	}
	return strings.TrimSuffix(strings.ToLower(values["host"]), "."), values["password"]
}
