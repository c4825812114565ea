//go:build oauth && people

package oauth

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// company is a world whose cluster is not a dev cluster. Its operator has the context admin.
type company struct {
	*world
	cluster *testcluster.Cluster
}

func newCompany(t *testing.T) company {
	c, w := testcluster.Start(t, 3), &world{dir: t.TempDir(), routes: http.NewServeMux()}
	w.env = append(w.serve(t), "HOME="+w.dir, "PATH="+filepath.Dir(os.Getenv("HEXRD_BIN"))+":"+os.Getenv("PATH"))
	w.shell(t, "mkdir dev") // where checkForLeaks looks
	t.Cleanup(func() { w.checkForLeaks(t) })
	w.secret("eyJ") // any ID token
	testcluster.WriteBundle(t, filepath.Join(w.dir, "cluster.pem"), c.Authority)
	w.shell(t, "hexrd context add admin --addr "+c.Addr()+" --socket "+c.Socket("/hexr/operator/olga", time.Hour))
	return company{w, c}
}

func (w company) addProvider(t *testing.T, args string) {
	node := w.cluster.Config("n1")
	w.shell(t, "hexrd oidc add "+args+" --kind people --email-domain acme.test --data-dir "+node.DataDir+" --admin-socket "+node.AdminSocket)
	w.shell(t, "hexrd --context admin oidc sync --once --socket "+w.cluster.Socket("/hexr/keysync/sync", time.Hour))
}

func TestSignIn(t *testing.T) {
	t.Setenv("HOME", t.TempDir()) // for Chromium
	w := newCompany(t)
	p := w.startProvider(t)
	w.addProvider(t, "sso --client-id people --issuer "+issuer)
	w.shell(t, "hexrd --context admin user add ann@acme.test --provisioner acme --auditor acme")

	browser, login := w.chromium(t), w.dialogue(t, "hexrd login prod --no-browser --bundle cluster.pem --addr "+w.cluster.Addr())
	login.consent(browser, "button")
	login.expect(`signed in as ann@acme.test \(auditor/acme, provisioner/acme\).*exit 0`)

	// One console stores a key as her provisioner, and shows the access as her auditor.
	must(t, chromedp.Do(browser, chromedp.Navigate(w.dialogue(t, "hexrd --context prod ui").expect(`http://\S+\n`))))
	click := func(selector string) {
		onPage(browser, t, `(e => e && (setTimeout(() => e.click()), "clicked"))(document.querySelector("`+selector+`"))`)
	}
	click("nav [href=secrets]")
	onPage(browser, t, `(f => f && (f.path.value = "api/key", f.value.value = "`+w.secret("sk-of-ann")+`", f.agent.value = "bot", f.broker.value = "none"))(
		document.querySelector("[action='secret/put']"))`)
	click("[action='secret/put'] button")
	onPage(browser, t, `document.body.innerText.match("api/key")?.[0]`)
	click("nav [href=activity]")
	onPage(browser, t, `location.pathname.endsWith("activity") && document.querySelector("main").innerText.match(/ann@acme.test as provisioner acme.*api\/key/s)?.[0]`)

	w.shell(t, "hexrd --context prod list --agent acme/bot", "api/key")
	if p.refreshed.Load() < 2 {
		t.Error("the provider's short ID tokens were not refreshed")
	}
	w.shell(t, "hexrd --context admin user remove ann@acme.test")
	w.shell(t, "! hexrd --context prod list --agent acme/bot")
	click("nav [href=secrets]")
	onPage(browser, t, `document.body.innerText.match("no identity rule")?.[0]`)

	w.shell(t, "cp -r .local copy; hexrd logout prod; ! XDG_STATE_HOME=$PWD/copy/state hexrd --context prod status", "was revoked")
}
