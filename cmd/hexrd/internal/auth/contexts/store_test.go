package contexts

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/oidctest"
)

func TestOnlyAnotherCAEndsSignIn(t *testing.T) {
	p := oidctest.Serve(t.TempDir(), "")
	p.Close()
	for bundle, stays := range map[string]bool{p.CAFile: true, filepath.Join(t.TempDir(), "other.pem"): false} {
		c := Context{Bundle: bundle, SignIn: &SignIn{}}
		if err := c.CopyBundle(p.CAFile); err != nil || (c.SignIn != nil) != stays {
			t.Errorf("after %s: %v, %v", bundle, c.SignIn, err)
		}
	}
}

// FuzzContext: no file makes a command use the shell's cluster, or gets its token into an error.
func FuzzContext(f *testing.F) {
	f.Add(`{"addresses": ["a:1"], "identities": [{"class": "operator", "cert": "c"}], "sign_in": {"classes": ["auditor"]}}`)
	f.Add(`{"addresses": ["a:1"], "sign_in": {"expires_at": "eyJ"}}`)
	f.Add(`{"identities": [{}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var c Context
		if err := c.decode([]byte(text)); err != nil {
			if strings.Contains(err.Error(), "eyJ") {
				t.Error(err)
			}
			return
		}
		for _, id := range c.Identities() {
			if len(c.Client(client.Config{}, id).Addrs) == 0 {
				t.Error("no addresses")
			}
		}
	})
}
