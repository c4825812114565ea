package hide

import (
	"net/url"
	"regexp"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/tap"
)

// place is a position in a request where a broker can write a key.
type place struct {
	kind                 hexrv1.Place
	name, before, prefix string
}

func (p place) header() string {
	switch p.kind {
	case hexrv1.Place_BEARER, hexrv1.Place_BASIC:
		return "Authorization"
	case hexrv1.Place_HEADER:
		return p.name
	}
	return ""
}

// reveals reports whether a target for the place would contain a key. A whole Basic user may be one, since reports name its variable.
func (p place) reveals(k *key) bool {
	return k.isIn(p.prefix+"/"+p.before) || p.kind == hexrv1.Place_BASIC && p.name != k.value && k.isIn(p.name)
}

// isFilledBy reports whether a target writes its key here.
func (p place) isFilledBy(t *hexrv1.Target) bool {
	sameName := p.name == t.GetName() || p.kind == hexrv1.Place_HEADER && strings.EqualFold(p.name, t.GetName())
	return p.kind == t.GetPlace() && sameName && p.before == t.GetBefore() || p.kind == hexrv1.Place_BEARER && t.GetAlsoBearer()
}

// field is a decoded part of a request's head.
type field struct {
	place
	text  string
	what  string         // for people
	allow *regexp.Regexp // the text that may precede a key; nil: a broker can't write here
}

const basicUser = "a Basic user name"

var (
	nothing    = regexp.MustCompile(`^$`)
	schemeWord = regexp.MustCompile(`^([A-Za-z][A-Za-z\d-]{0,18} )?$`) // too short to be another key
	pathWord   = regexp.MustCompile(`^[A-Za-z]{0,19}$`)
)

func fieldsOf(r tap.Request) (fields []field) {
	for name, values := range r.Header {
		for _, value := range values {
			fields = append(fields, field{place{kind: hexrv1.Place_HEADER, name: name}, value, "a longer " + name + " header", schemeWord})
		}
	}
	if user, password, ok := r.BasicAuth(); ok {
		fields = append(fields, field{text: user + ":" + password, what: basicUser},
			field{place{kind: hexrv1.Place_BASIC, name: user}, password, "a longer Basic password", nothing})
	}
	for parameter := range strings.SplitSeq(r.URL.RawQuery, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		fields = append(fields, field{text: unescape(name), what: "a query"},
			field{place{kind: hexrv1.Place_QUERY, name: unescape(name)}, unescape(value), "a longer query parameter", nothing})
	}
	prefix := ""
	for segment := range strings.SplitSeq(r.Path[1:], "/") {
		fields = append(fields, field{place{kind: hexrv1.Place_PATH, prefix: prefix}, unescape(segment), "a longer path segment", pathWord})
		prefix += "/" + segment
	}
	return fields
}

// holds returns the place of a key that is the field's credential. A key amid other text is more likely telemetry.
func (f field) holds(needle string) (_ place, ok bool) {
	if f.before, ok = strings.CutSuffix(f.text, needle); !ok || f.allow == nil || !f.allow.MatchString(f.before) {
		return place{}, false
	}
	if f.header() == "Authorization" && strings.EqualFold(f.before, "Bearer ") {
		return place{kind: hexrv1.Place_BEARER}, true
	}
	return f.place, true
}

// isForCredentials reports whether a service probably needs a key that the field has amid other text.
func (f field) isForCredentials() bool {
	return f.kind == hexrv1.Place_BASIC || f.kind == hexrv1.Place_PATH || visibility.HasSecretName(strings.ReplaceAll(f.name, "-", "_"))
}

var escapes = regexp.MustCompile(`%[[:xdigit:]]{2}`)

// unescape decodes the valid escapes of a URL, a form or JSON's \/, and leaves the rest.
func unescape(text string) string {
	return escapes.ReplaceAllStringFunc(strings.ReplaceAll(text, `\/`, "/"), func(escape string) string {
		char, _ := url.PathUnescape(escape) // it matched escapes
		return char
	})
}
