package dotenv

import (
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// sample matches whole values. Its words need separators, so that a random key does not match by chance.
var sample = lazyregexp.New(`(?i)^([a-z\d]{1,10}[_ -]){0,3}(` + strings.Join([]string{
	`<[\w .,:/()'-]*[\w.)]>|\{\{? ?[a-z_. -]+\}\}?|(?-i:\$[A-Z]+_[A-Z_]+)|\[[\w -]*(your|key|token|secret|password|redacted)[\w -]*\]`,
	`(your|insert|paste|enter|replace)[_ -].*(key|token|secret|password|here)|your[_-][a-z_-]+\d?|your[a-z]{0,12}(key|token|secret|password)(here)?`,
	`api[_ -]?(key|token)|(my|dummy|example|sample|fake|placeholder)[_ -](key|token)`,
	`(key|token|secret|password)[_ -](goes[_ -])?here`,
	`(change|replace|fill)[_ -]?(me|this)([_ -][a-z]+)*|placeholder|redacted`,
	`(\[+|\(|\*+|__)(value )?(sensitive|redacted|hidden|masked|filtered|encrypted|concealed|restricted|protected|withheld|secure|secret)([ :][a-z :-]+)?(\]+|\)|\*+|__)`,
	`x{3}[x_-]*|[\w-]*(\.\.\.|…|\*{3,}|•+)\w{0,4}`,
	`[\w+]+://([^/]*[:@\[])?(your[_-]|<[\w -]+>).*`,
}, "|") + `)$|^(?-i:TODO|TBD|FIXME)$`)

// IsSample reports whether a value looks like a template's sample, a masked key, or a tool's mark for a withheld value.
func IsSample(value string) bool {
	return len(value) <= 256 && sample.MatchString(strings.TrimSpace(value))
}

var prose = lazyregexp.New(`^([A-Z][a-z ]+(\.\.\.|…)|Enter [a-z ]+|redacted|placeholder|TODO|TBD|FIXME)$`)

// IsSampleFor is IsSample for a value that replaces another. Text such as "Loading..." is a real value for a plain setting.
func IsSampleFor(setting bool, value string) bool {
	return IsSample(value) && (!setting || !prose.MatchString(value))
}

// IsUnfilled reports whether a variable is empty or holds a sample, as in a template.
func (v Variable) IsUnfilled() bool {
	return v.Value == "" || IsSampleFor(!visibility.HasSecretName(v.Name), v.Value)
}

// IsNoKey reports whether a value only stands for a key: it is empty, or has a sample or a placeholder.
func IsNoKey(value string) bool {
	return value == "" || IsSample(value) || strings.Contains(value, hexrv1.PlaceholderMark)
}
