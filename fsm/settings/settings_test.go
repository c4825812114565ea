package settings

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestWhatShowsCanBeSet: operators can set each setting to what they are shown.
func TestWhatShowsCanBeSet(t *testing.T) {
	shown := Texts(&fsmpb.Settings{})
	for name, text := range shown {
		changed, err := With(&fsmpb.Settings{}, name, text)
		if err != nil || Texts(changed)[name] != text {
			t.Errorf("%s=%s: %v, %v", name, text, changed, err)
		}
	}
}

// TestRefusedSettings: the error says what can be set.
func TestRefusedSettings(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"versions_kept", "101", "versions_kept must be a number from 1 to 100"},
		{"versions_kept", "many", "versions_kept must be a number from 1 to 100"},
		{"undelete_window", "1ms", "undelete_window must be a duration from 1s to 2160h0m0s"},
		{"jwt_svid", "perhaps", "jwt_svid must be true or false"},
		{"issuer", "http://example.com", "issuer: use https://"},
		{"vault_token_ttl", "31m", "from 10s to 30m0s"},
		{"vault_mounts", "apps,tenant", "tenant is reserved"},
		{"vault_mounts", "sys", "sys is reserved"},
		{"vault_mounts", "apps,", "such as airflow,apps"},
		{"vault_mounts", "team/apps", "such as airflow,apps"},
		{"colour", "red", "hexrd settings get"},
	} {
		if err := Check(c.name, c.value); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s=%s: %v, want %q", c.name, c.value, err, c.want)
		}
	}
}

// TestWitnesses: what is no policy is refused before the log.
func TestWitnesses(t *testing.T) {
	const witness = "witness w1 witness.example/w1+a4de431c+BCkSR2lD8vX1tnDVyocrN+rHUgMDsVar14MC5yNISQl4 https://witness.example/\n"
	for value, good := range map[string]bool{witness + "quorum w1\n": true, "": true, "w1": false, "quorum none": false, witness: false} {
		if err := Check("audit_witnesses", value); (err == nil) != good {
			t.Errorf("%q: %v", value, err)
		}
	}
}
