//go:build oauth && people

package oauth

import (
	"encoding/base64"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestKeycloak starts Keycloak once, because that takes most of its time.
func TestKeycloak(t *testing.T) {
	w := newCompany(t)
	w.startKeycloak(t)
	const (
		admin = "hexrd --context admin "
		sso   = "sso --replace --client-id hexrd --issuer " + realm
	)
	login := func(t *testing.T, v visitor, provider string, pages int) *dialogue {
		return v.follow(w.dialogue(t, "hexrd login "+v.name+" --no-browser --bundle cluster.pem --addr "+w.cluster.Addr()+" --provider "+provider), pages)
	}

	t.Run("a default user is unverified", func(t *testing.T) {
		w.addProvider(t, sso)
		sub, ann := w.createAccount(t, "ann@acme.test"), w.visitor("ann")
		w.shell(t, admin+"user add ann@acme.test --operator")
		w.shell(t, "HEXR_CONTEXT=admin "+login(t, ann, "sso", 1).expect("hexrd user add 'sub:"+sub+"[^`]+"))
		login(t, ann, "sso", 1).expect("signed in as sub:" + sub)
		warning := w.shell(t, admin+"user remove ann@acme.test", "may still have access", sub)
		w.shell(t, "hexrd --context ann list --agent TENANT/bot")
		w.shell(t, regexp.MustCompile("hexrd user remove [^`]+").FindString(warning))
		w.shell(t, "! hexrd --context ann list --agent TENANT/bot", "UNKNOWN_IDENTITY")

		w.administer(t, http.MethodPut, "/acme/users/"+sub, `{"emailVerified": true}`)
		w.shell(t, admin+"user add ann@acme.test --operator")
		login(t, ann, "sso", 1).expect("signed in as ann@acme.test")
		w.administer(t, http.MethodPut, "/acme/users/"+sub, `{"enabled": false}`)
		w.shell(t, "! hexrd --context ann members", "was revoked")
	})
	t.Run("trusted addresses", func(t *testing.T) {
		w.addProvider(t, sso+" --trust-unverified-email")
		w.createAccount(t, "kim@acme.test")
		w.shell(t, admin+"user add kim@acme.test --operator")
		kim := w.visitor("kim")
		for range 2 { // in one session at Keycloak
			login(t, kim, "sso", 1).expect("signed in as kim@acme.test")
			w.shell(t, "hexrd --context kim members; hexrd --context kim members", "n1")
		}
		w.shell(t, admin+"user remove kim@acme.test; ! hexrd --context kim members", "UNKNOWN_IDENTITY")
		out := w.shell(t, "cp -r .local copy; hexrd logout kim; ! XDG_STATE_HOME=$PWD/copy/state hexrd --context kim members", "was revoked")
		if strings.Contains(out, "did not revoke") {
			t.Error(out)
		}

		sub := w.createAccount(t, "guest@other.test")
		login(t, w.visitor("guest"), "sso", 1).expect("hexrd user add 'sub:" + sub)
	})
	t.Run("a user without offline access", func(t *testing.T) {
		w.addProvider(t, sso)
		w.shell(t, admin+"user add ben@acme.test --operator")
		login(t, w.visitor("ben"), "sso", 2).expect("without offline_access.*signed in as ben@acme.test")
		w.shell(t, "hexrd --context ben members", "n1")
		w.administer(t, http.MethodPost, "/acme/users/ben/logout", "")
		w.shell(t, "! hexrd --context ben members", "run `hexrd login ben`")
	})
	t.Run("a client without offline access, whose tokens also name the other client", func(t *testing.T) {
		w.addProvider(t, "two --client-id narrow --redirect-url http://localhost:8250/callback --issuer "+realm)
		w.shell(t, admin+"user add ben@acme.test --provisioner acme --provider two")
		login(t, w.visitor("ben"), "two", 2).expect(`without offline_access.*signed in as ben@acme.test \(provisioner/acme\)`)
		w.shell(t, "hexrd --context ben list --agent acme/bot")
		if claims := w.storedClaims(t, "ben"); !strings.Contains(claims, `"aud":["narrow","hexrd"]`) {
			t.Errorf("the token lacks the second audience: %s", claims)
		}
	})
	t.Run("connect", connectAtKeycloak)
}

// storedClaims returns the payload of a context's ID token.
func (w company) storedClaims(t *testing.T, name string) string {
	stored, err := os.ReadFile(filepath.Join(w.dir, ".local/state/hexrd-contexts", name, "context.json"))
	must(t, err)
	_, token, _ := strings.Cut(string(stored), `"id_token"`)
	claims, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	must(t, err)
	return string(claims)
}

func connectAtKeycloak(t *testing.T) {
	const (
		userInfo = realm + "/protocol/openid-connect/userinfo"
		use      = "agent api/me 'curl -isS --oauth2-bearer $T " + userInfo + "'"
	)
	w := newWorld(t)
	w.secret("eyJ") // any of Keycloak's tokens
	w.routeToKeycloak()
	w.visitor("ben").follow(w.dialogue(t, "provisioner connect api/me --yes --no-browser --agent acme/bot --broker custom --to "+userInfo+
		" --issuer "+realm+" --client-id hexrd --oauth-scopes openid"), 2).expect("without offline_access.*exit 0")
	w.shell(t, use, "ben@acme.test")
	w.administer(t, http.MethodPost, "/acme/users/ben/logout", "")
	testcluster.Until(t, "the broker to find the grant dead", func() bool { return strings.Contains(w.shell(t, use), "RECONNECT") })
}
