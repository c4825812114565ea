package hexrv1

import (
	"encoding/json"
	"strings"
	"testing"
)

// TestPrintable: what a model writes can't move a terminal's cursor, or turn the rest of a line around.
func TestPrintable(t *testing.T) {
	for given, want := range map[string]string{
		"Für Kunde 4711, 顧客　用 👍": "Für Kunde 4711, 顧客　用 👍",
		"\x1b[2Jgone":            `\u001b[2Jgone`,
		"a\nb\tc\x7f":            `a\u000ab\u0009c\u007f`,
		"\u009b31m":              `\u009b31m`,
		"\u202egnp.exe":          `\u202egnp.exe`,
		"a\U000e0100\u3164":      `a\udb40\udd00\u3164`,
		"\U000e0041":             `\udb40\udc41`,
		"a\u2800":                `a\u2800`,
	} {
		if got := Printable(given); got != want {
			t.Errorf("%q prints as %q", given, got)
		}
	}
}

func FuzzPrintable(f *testing.F) {
	f.Add("a\x1b\u202e\U000e0041")
	f.Fuzz(func(t *testing.T, s string) {
		if strings.ContainsFunc(Printable(s), invisible) {
			t.Fatal("a terminal would obey it")
		}
		text, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		var before, after string
		if json.Unmarshal(text, &before) != nil || json.Unmarshal([]byte(Printable(string(text))), &after) != nil || before != after {
			t.Fatalf("%q is another JSON text when it is printable", s)
		}
	})
}
