//go:build oauth

package oauth

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/cgi"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// gitHub stands in for GitHub, with app 123 installed as 456 on acme/web and acme/payroll.
type gitHub struct {
	*world
	key    *rsa.PublicKey
	tokens sync.Map // to their limits
	issued atomic.Int64
}

type limits struct {
	Repositories []string
	Permissions  map[string]string
}

func (w *world) writeAppKey(t *testing.T, name string) *rsa.PublicKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	text := string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	w.secret(strings.Split(text, "\n")[10])
	w.write(t, name, text)
	return &key.PublicKey
}

func (w *world) startGitHub(t *testing.T) *gitHub {
	g := &gitHub{world: w, key: w.writeAppKey(t, "app.pem")}
	w.write(t, ".gitconfig", "[user]\nname = Bot\nemail = bot@acme.test\n[init]\ndefaultBranch = main\n")
	w.shell(t, "git init -q --bare repos/acme/web.git; git init -q --bare repos/acme/payroll.git")
	git, err := exec.LookPath("git")
	must(t, err)
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + w.dir + "/repos", "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=bot"}}
	w.routes.HandleFunc("POST api.github.com/app/installations/456/access_tokens", g.issue)
	w.routes.HandleFunc("github.com/acme/{repo}/", func(w http.ResponseWriter, r *http.Request) {
		_, token, _ := r.BasicAuth()
		if g.allows(w, token, strings.TrimSuffix(r.PathValue("repo"), ".git"), strings.Contains(r.RequestURI, "git-receive-pack")) {
			backend.ServeHTTP(w, r)
		}
	})
	w.routes.HandleFunc("api.github.com/repos/acme/{repo}", func(w http.ResponseWriter, r *http.Request) {
		if g.allows(w, bearer(r), r.PathValue("repo"), false) {
			respond(w, http.StatusOK, object{"full_name": "acme/" + r.PathValue("repo"), "echo": r.Header})
		}
	})
	w.routes.HandleFunc("POST api.github.com/graphql", func(w http.ResponseWriter, r *http.Request) {
		if g.allows(w, bearer(r), "web", false) {
			respond(w, http.StatusOK, object{"data": object{"repository": object{"name": "web", "owner": object{"login": "acme"}}}})
		}
	})
	return g
}

func bearer(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

func (g *gitHub) issue(w http.ResponseWriter, r *http.Request) {
	var claims jwt.Claims
	proof, err := jwt.ParseSigned(g.secret(bearer(r)), []jose.SignatureAlgorithm{jose.RS256})
	if err != nil || proof.Claims(g.key, &claims) != nil || claims.ValidateWithLeeway(jwt.Expected{Issuer: "123"}, 0) != nil ||
		claims.IssuedAt == nil || claims.Expiry == nil || time.Until(claims.Expiry.Time()) > 10*time.Minute {
		respond(w, http.StatusUnauthorized, object{"message": "cannot verify " + bearer(r)})
		return
	}
	asked := limits{[]string{"web", "payroll"}, map[string]string{"contents": "write"}}
	if json.NewDecoder(r.Body).Decode(&asked) != nil || len(asked.Permissions) > 1 {
		respond(w, http.StatusUnprocessableEntity, object{"message": "the installation lacks a permission"})
		return
	}
	token := g.secret("ghs_" + rand.Text())
	g.tokens.Store(token, asked)
	g.issued.Add(1)
	respond(w, http.StatusCreated, object{"token": token, "expires_at": time.Now().Add(time.Hour).UTC().Format(time.RFC3339)})
}

func (g *gitHub) allows(w http.ResponseWriter, token, repo string, write bool) bool {
	found, _ := g.tokens.Load(token)
	switch l, known := found.(limits); {
	case !known:
		w.WriteHeader(http.StatusUnauthorized)
	case !slices.Contains(l.Repositories, repo):
		w.WriteHeader(http.StatusNotFound)
	case write && l.Permissions["contents"] != "write":
		w.WriteHeader(http.StatusForbidden)
	default:
		return true
	}
	return false
}

func (w *world) testGitHubApp(t *testing.T) {
	const put = "provisioner put gh/app --broker github --app 123 --repos web --agent acme/bot "
	g := w.startGitHub(t)
	w.shell(t, put+"--installation 456 --permissions contents=write < app.pem", "repositories web")
	w.shell(t, `agent gh/app 'env; export GIT_TRACE_CURL=1 GIT_TRACE_REDACT=0 GH_DEBUG=api
		git clone https://x-access-token:$GITHUB_TOKEN@github.com/acme/web
		echo pushed-by-bot > web/file; git -C web add file; git -C web commit -m first; git -C web push
		gh auth token; gh api -i repos/acme/web; gh repo clone acme/web again
		cat again/file */.git/config'`, "GH_TOKEN=hexr~gh~app", "pushed-by-bot", `"full_name":"acme/web"`, "Bearer ****")
	w.shell(t, "! agent gh/app 'git clone https://github.com/acme/payroll'", "not found")
	w.shell(t, "! agent gh/app 'hexrd get gh/app'", "BROKERED")
	if n := g.issued.Load(); n != 1 {
		t.Errorf("GitHub issued %d tokens", n)
	}
	w.shell(t, "auditor audit query --path gh/app", "installations/456/access_tokens")

	w.shell(t, put+"--installation 456 --permissions contents=read < app.pem; ! agent gh/app 'git -C again push origin main:other'", "403")
	const refused = "; ! agent gh/app 'gh api repos/acme/web'"
	w.writeAppKey(t, "other.pem")
	w.shell(t, "provisioner put gh/app --agent acme/bot < other.pem"+refused, "the private key belongs to --app")
	w.shell(t, "! agent gh/app 'git -C again pull'", "the private key belongs to --app")
	w.shell(t, put+"--installation 457 --permissions contents=read < app.pem"+refused, "still installed")
	w.shell(t, put+"--installation 456 --permissions issues=read < app.pem"+refused, "all of --repos and --permissions")
	w.shell(t, "! "+put+"--installation 456 --permissions contents=read < ca.pem", "not an unencrypted RSA private key")
}
