package envfiles

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/pgurl"
	"github.com/hexrdev/hexrd/internal/presets"
)

var (
	commentedAssignment = lazyregexp.New(`([A-Za-z_]\w*)[ \t]*=[ \t]*["']?([^\s"']+)`)
	longWord            = lazyregexp.New(`[\w-]{24,}`)
)

// Spare is a secret that no program gets, because it is in a comment or on a line that another one overrides.
type Spare struct {
	dotenv.Variable
	IsKey bool // hexrd recognizes it as a key that it could hide
}

// Spares returns those of env's files. It omits the values that an active line has too.
func Spares(env *dotenv.Env, isHidden func(name string) bool) (spares []Spare) {
	seen := map[string]bool{}
	for _, v := range env.Variables() {
		seen[v.Value] = true
	}
	for _, part := range env.Parts() {
		for _, v := range unusedValues(part) {
			if seen[v.Value] || dotenv.IsNoKey(v.Value) || strings.Contains(v.Value, "${") {
				continue
			}
			verdict := visibility.Judge(visibility.Variable{Name: v.Name, Value: v.Value})
			if isKey := isSpareKey(v, verdict, isHidden(v.Name)); isKey || verdict.Kind != visibility.Plain && verdict.Kind != visibility.Own {
				seen[v.Value], spares = true, append(spares, Spare{v, isKey})
			}
		}
	}
	return spares
}

// unusedValues returns an overridden assignment, or those that a comment seems to have. A key of a known format that stands alone
// in a comment gets the name of its service's variable.
func unusedValues(part dotenv.Part) (found []dotenv.Variable) {
	if part.Active {
		return nil
	}
	if part.Name != "" {
		return []dotenv.Variable{{At: part.At, Name: part.Name, Value: part.Literal()}}
	}
	for _, match := range commentedAssignment().FindAllStringSubmatch(part.Text, -1) {
		found = append(found, dotenv.Variable{At: part.At, Name: match[1], Value: match[2]})
	}
	for _, word := range longWord().FindAllString(part.Text, -1) {
		service, known := presets.Issuer(word)
		isNamed := slices.ContainsFunc(found, func(v dotenv.Variable) bool { return v.Value == word })
		if known && !isNamed && service.HasFormat(word) && !strings.Contains(part.Text, word+"~") { // not the lead of a placeholder
			found = slices.Insert(found, 0, dotenv.Variable{At: part.At, Name: service.Keys[0], Value: word})
		}
	}
	return found
}

func isSpareKey(v dotenv.Variable, verdict visibility.Verdict, hidden bool) bool {
	if pgurl.Is(v.Value) {
		_, err := targets.HideableDatabase(v.Value)
		return hidden && err == nil && visibility.IsSendable(v.Value)
	}
	issuer, _ := presets.Issuer(v.Value)
	isKnown := verdict.Preset.Name != "" || issuer.HasFormat(v.Value) && !visibility.IsUsedLocally(v.Name)
	return visibility.IsSendable(v.Value) && (hidden || isKnown)
}

// NeedsValue reports whether a program would fail if a variable had a key's placeholder, because that would not pass the broker.
func NeedsValue(name, value string) bool { return pgurl.Is(value) || visibility.IsUsedLocally(name) }
