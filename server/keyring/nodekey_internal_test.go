package keyring

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/seal"
)

func TestCandidates(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ configured, recorded, want string }{
		{"", "tpm: recovery:R", "tpm:"},
		{"", usualKeyFile, usualKeyFile},
		{"", "file:/old", "file:/old " + usualKeyFile},
		{"file:/new", "file:/old tpm:", "file:/new file:/old tpm:"},
	} {
		var keys []seal.WrappedKey
		for name := range strings.FieldsSeq(c.recorded) {
			keys = append(keys, seal.WrappedKey{Wrapper: name})
		}
		if got := strings.Join(candidates(strings.Fields(c.configured), keys), " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
