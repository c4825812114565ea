package envfiles

import (
	"slices"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// An inactive key is one that a comment or an overridden line held. It is a hidden secret named NAME.inactive-N, which no request
// can use. Its placeholder has the variable's name like any other, and its lead tells the two apart.
const inactiveInfix = ".inactive-"

var (
	inactivePath = lazyregexp.New(`^(\w+)\.inactive-\d+$`)
	placeholder  = lazyregexp.New(`([\w-]*)` + hexrv1.PlaceholderMark + `([\w~-]+(?:\.[\w~-]+)*)`)
)

// IsInactive reports whether a secret's path is that of an inactive key.
func IsInactive(path string) bool { return inactivePath.MatchString(path) }

// VariableOf returns the variable that an inactive key belongs to. It returns any other path unchanged.
func VariableOf(path string) string { return inactivePath().ReplaceAllString(path, "$1") }

// InactiveBinding returns the binding for an inactive key. No name below .invalid ever resolves.
func InactiveBinding(lead string) *hexrv1.Binding {
	return &hexrv1.Binding{Lead: lead, Targets: []*hexrv1.Target{{Host: "inactive.invalid", Place: hexrv1.Place_BEARER}}}
}

// Secrets are those that an agent's gets would find, by path.
type Secrets map[string]*hexrv1.SecretInfo

// IsHidden reports whether a variable is a hidden key.
func (s Secrets) IsHidden(name string) bool { return s[name].GetBinding() != nil }

// Inactive returns a variable's inactive keys.
func (s Secrets) Inactive(name string) (keys []*hexrv1.SecretInfo) {
	prefix := name + inactiveInfix
	for path, key := range s {
		if strings.HasPrefix(path, prefix) && IsInactive(path) && s.IsHidden(path) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b *hexrv1.SecretInfo) int { return strings.Compare(a.GetPath(), b.GetPath()) })
	return keys
}

// FreeInactivePath returns a path for another inactive key of a variable.
func FreeInactivePath(name string, isTaken func(path string) bool) string {
	for n := 1; ; n++ {
		if path := name + inactiveInfix + strconv.Itoa(n); !isTaken(path) {
			return path
		}
	}
}

// Placeholder is one in a text.
type Placeholder struct {
	Start, End int                // with its lead
	Name       string             // the path that it shows
	Key        *hexrv1.SecretInfo // what it stands for; nil if the agent has no such key
}

// IsInactive reports whether the placeholder stands for an inactive key.
func (p Placeholder) IsInactive() bool { return p.Key != nil && p.Key.GetPath() != p.Name }

// IsAllOf reports whether a text has nothing but the placeholder. The start of its lead may be outdated, but not as long as a key.
func (p Placeholder) IsAllOf(text string) bool {
	lead, _, _ := strings.Cut(text, hexrv1.PlaceholderMark)
	isShort := len(lead)-len(targets.Random(lead)) < visibility.MinWatched
	return p.Start == 0 && p.End == len(text) && (lead == p.Key.GetBinding().GetLead() || isShort)
}

// isOutdated reports whether the placeholder in a text shows an earlier key's prefix. A program that loads sk_test_ from the file
// would believe that it is testing, while the service gets a live key.
func (p Placeholder) isOutdated(text string) bool {
	lead, _, _ := strings.Cut(text[p.Start:p.End], hexrv1.PlaceholderMark)
	current := p.Key.GetBinding().GetLead()
	return targets.Random(lead) != "" && current != "" && lead != current
}

// IsMixed reports whether the line of a hidden key has more than its own placeholder, as when a key was pasted beside that.
func (s Secrets) IsMixed(part dotenv.Part, p Placeholder) bool {
	return s.IsHidden(part.Name) && !strings.Contains(part.Text, "${") && (p.Name != part.Name || !p.IsAllOf(part.Text))
}

// Placeholders returns those in a text.
func (s Secrets) Placeholders(text string) (all []Placeholder) {
	if !strings.Contains(text, hexrv1.PlaceholderMark) {
		return nil
	}
	for _, at := range placeholder().FindAllStringSubmatchIndex(text, -1) {
		p := Placeholder{Start: at[0], End: at[1], Name: strings.ReplaceAll(text[at[4]:at[5]], "~", "/")}
		p.Key = s.keyOf(p.Name, targets.Random(text[at[2]:at[3]]))
		if lead := p.Key.GetBinding().GetLead(); lead != "" && strings.HasSuffix(text[:at[3]], lead) { // as in a URL
			p.Start = at[3] - len(lead)
		}
		all = append(all, p)
	}
	return all
}

// keyOf returns the key whose placeholder has this name and random part, or nil. Without that part, it is the active key.
func (s Secrets) keyOf(name, random string) *hexrv1.SecretInfo {
	randomOf := func(key *hexrv1.SecretInfo) string { return targets.Random(key.GetBinding().GetLead()) }
	if s.IsHidden(name) && (random == "" || random == randomOf(s[name])) {
		return s[name]
	}
	for _, key := range s.Inactive(name) {
		if random == randomOf(key) {
			return key
		}
	}
	if s.IsHidden(name) && randomOf(s[name]) == "" { // a put has replaced the binding
		return s[name]
	}
	return nil
}

// ReplacePlaceholders returns a text with what replacement returns for each placeholder. An empty result keeps that one.
func (s Secrets) ReplacePlaceholders(text string, replacement func(Placeholder) string) string {
	for _, p := range slices.Backward(s.Placeholders(text)) {
		if with := replacement(p); with != "" {
			text = text[:p.Start] + with + text[p.End:]
		}
	}
	return text
}
