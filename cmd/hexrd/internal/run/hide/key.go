// Package hide learns where a program sends its keys by watching one run, and binds them there. An observer notes the places,
// propose turns them into targets, and a Session asks the user and stores the bindings.
package hide

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// key is a secret that the program has as a value or as a placeholder.
type key struct {
	*hexrv1.SecretInfo
	value  string // empty for a hidden key
	needle string // what a request carries; empty if that is too short to search for
}

func (k *key) hidden() bool { return k.GetBinding() != nil }

// minRevealed is the length from which a value in other text is probably no coincidence.
const minRevealed = 4

// isIn reports whether text reveals a readable key, even one that is too short to hide.
func (k *key) isIn(text string) bool {
	return len(k.value) >= minRevealed && strings.Contains(text+" "+unescape(text), cmp.Or(k.needle, k.value))
}

// keysOf returns an agent's keys, ordered by name.
func keysOf(stored calls.Stored) (keys []*key) {
	for _, name := range slices.Sorted(maps.Keys(stored.All)) {
		info, value := stored.All[name], stored.Plain[name]
		switch group := visibility.Of(info); {
		case group == visibility.Readable && value != "":
			keys = append(keys, &key{info, value, needleOf(value)})
		case group == visibility.Hidden && targets.Database(info.GetBinding()) == nil && !envfiles.IsInactive(name):
			lead := info.GetBinding().GetLead()
			keys = append(keys, &key{info, "", lastSegment(lead) + wire.Placeholder(name)})
		}
	}
	return keys
}

// needleOf returns the value, or the secret part of a URL: no request carries all of that.
func needleOf(value string) string {
	parts := []string{value}
	if u, err := url.Parse(value); err == nil && u.Host != "" {
		password, _ := u.User.Password()
		parts = []string{password, u.User.Username(), lastSegment(u.Path), value}
	}
	for _, part := range parts {
		if len(part) >= visibility.MinWatched {
			return part
		}
	}
	return ""
}

func lastSegment(path string) string { return path[strings.LastIndex(path, "/")+1:] }

func (k *key) verdict() visibility.Verdict {
	return visibility.Judge(visibility.Variable{Name: k.GetPath(), Value: k.value})
}

var (
	words      = regexp.MustCompile(`[a-z\d]{2,}`)
	planSuffix = regexp.MustCompile(`:[a-z]{1,8}$`)
)

// choosesHost reports whether a client may derive a target's host from a part of the key that its placeholder lacks, as from the
// suffixes -us21 and :fx.
func (k *key) choosesHost(t *hexrv1.Target) bool {
	lead := strings.ToLower(targets.Lead(k.value, &hexrv1.Binding{Targets: []*hexrv1.Target{t}}, nil))
	labels := strings.Split(t.GetHost(), ".")
	subdomain := words.FindAllString(strings.Join(labels[:max(0, len(labels)-2)], "."), -1)
	return planSuffix.MatchString(k.value) || slices.ContainsFunc(words.FindAllString(strings.ToLower(k.value), -1), func(word string) bool {
		return slices.Contains(subdomain, word) && !slices.Contains(words.FindAllString(lead, -1), word)
	})
}
