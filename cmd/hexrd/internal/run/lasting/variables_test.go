package lasting

import (
	"os/exec"
	"testing"
)

func TestAShellReadsValuesAsText(t *testing.T) {
	for _, value := range []string{"", "a b #c", "$HOME", "it's $(echo x) `echo y`", `"q" \`, "two\nlines\\\n"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "V="+quote(value)+"\n"+`printf %s "$V"`).Output()
		if err != nil || string(out) != value {
			t.Errorf("%q became %q: %v", value, out, err)
		}
	}
}
