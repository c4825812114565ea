package upstream

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestMoreThanThreeSparesAreOptIn(t *testing.T) {
	const refused = 0
	for args, want := range map[string]int{"": 3, "--max-spares 64": 64, "--max-spares 65": refused, "--max-spares 2": refused} {
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		AddFlags(f)
		if err := f.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		if u, err := FromFlags(f); (err != nil) != (want == refused) || err == nil && u.MaxSpares != want {
			t.Errorf("%q: %d spares, %v", args, u.MaxSpares, err)
		}
	}
}
