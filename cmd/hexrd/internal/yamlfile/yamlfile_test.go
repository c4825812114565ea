package yamlfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnmarshal(t *testing.T) {
	keys := func(count int) (text string) {
		for i := range count {
			text += fmt.Sprintf("k%d: v\n", i)
		}
		return text
	}
	for name, c := range map[string]struct{ text, refusal string }{
		"empty":                {"", ""},
		"the most keys":        {keys(maxEntries), ""},
		"the longest list":     {"a:\n" + strings.Repeat("- x\n", maxEntries), ""},
		"the largest file":     {strings.Repeat("#", maxSize), ""},
		"a key in two places":  {"a: {a: 1}\nb: {a: a}\n", ""},
		"an alias":             {"a: &x {k: 1}\nb: {<<: *x, k: 2}\n", ""},
		"repeated keys":        {strings.Repeat("a: 1\n", 1000), `line 2: key "a" already defined at line 1`},
		"nested repeated keys": {"a:\n- b: 1\n" + strings.Repeat("  'b': 1\n", 5000), `line 3: key "b" already defined at line 2`},
		"too many keys":        {keys(maxEntries + 1), "line 1: a mapping or list has 1001 entries, and the limit is 1000"},
		"too long a list":      {"a:\n" + strings.Repeat("- []\n", maxEntries+1), "line 2: a mapping or list has 1001 entries, and the limit is 1000"},
		"too large a file":     {strings.Repeat("#", maxSize+1), "the file is larger than 1 MiB"},
	} {
		got := ""
		if err := Unmarshal([]byte(c.text), new(any)); err != nil {
			got = err.Error()
		}
		if got != c.refusal {
			t.Errorf("%s: %.200q, want %q", name, got, c.refusal)
		}
	}
}
