package wire

import (
	"slices"
	"strings"
	"testing"
)

// FuzzNames checks that Names finds exactly the secrets that SecretsIn does.
func FuzzNames(f *testing.F) {
	for _, text := range []string{"Bearer hexr~a", "hexr~ab", "hexr~a~b", "hexr~a~~tag", "hexr~bhexr~a", "hexr~b,xhexr~a", "hexr~ hexr~a", "hexr~~a", "é hexr~aé"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, path := range []string{"a", "b", "a/b"} {
			want := slices.ContainsFunc(SecretsIn(text), func(name string) bool { return name == path || strings.HasPrefix(name, path+"//") })
			if Names(text, path) != want {
				t.Errorf("%q names %s: want %t", text, path, want)
			}
		}
	})
}
