package dotenv

import (
	"slices"
	"strings"
	"testing"
)

func TestNames(t *testing.T) {
	names, err := parseNames("f", "# OFF=1\nexport A=\nB=${UNSET}\nC=op://a/b\nBARE # why\na.b=1\nd=\"x\nNO=1\"\n")
	if want := []string{"A", "B", "C", "BARE", "d"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("got %v, %v; want %v", names, err, want)
	}
	for _, text := range []string{"A=sk-1\nrest0fKey", "A=\nB='rest0fKey"} {
		if _, err := parseNames("f", text); err == nil || !strings.HasPrefix(err.Error(), "f: line 2") || strings.Contains(err.Error(), "rest0fKey") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// FuzzNames checks that a file names every variable that its import stores.
func FuzzNames(f *testing.F) {
	f.Add("A=1\nB\n# hexrd: --to x\nexport c='2\n'")
	f.Fuzz(func(t *testing.T, text string) {
		var env Env
		names, err := parseNames("f", text)
		if err != nil || env.Parse("f", []byte(text)) != nil {
			return
		}
		for _, v := range env.Variables() {
			if !slices.Contains(names, v.Name) {
				t.Errorf("%s is missing from %v", v.Name, names)
			}
		}
	})
}
