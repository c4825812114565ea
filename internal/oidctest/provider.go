package oidctest

import (
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/oauth2"

	"github.com/hexrdev/hexrd/internal/testdisk"
)

// Provider is an OpenID provider on loopback that signs people in without a page. It requires PKCE, and accepts each code and
// refresh token once.
type Provider struct {
	Issuer
	CAFile string
	Env    []string // makes hexrd trust the provider, and use curl as its browser
	Close  func()

	mu     sync.Mutex
	person Claims
	grants map[string]Claims // by refresh token, or by code and challenge
}

// Serve starts a provider for one client, and writes its files to dir. It panics if it can't.
func Serve(dir, clientID string) *Provider {
	p := &Provider{CAFile: filepath.Join(dir, "provider.pem"), grants: map[string]Claims{}}
	server, browser := httptest.NewUnstartedServer(p), filepath.Join(dir, "browser")
	p.Issuer, p.Close = New("https://"+server.Listener.Addr().String(), clientID), server.Close
	p.Env = []string{"SSL_CERT_FILE=" + p.CAFile, "BROWSER=" + browser}
	server.StartTLS()
	must(0, os.WriteFile(p.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(0, testdisk.WriteExecutable(browser, []byte("#!/bin/sh\nexec curl -qsL --noproxy '*' --cacert '"+p.CAFile+"' \"$1\"\n")))
	return p
}

// Person returns the claims of an account with a verified email address.
func Person(email string) Claims {
	return Claims{"sub": "id|" + email, "email": email, "email_verified": true}
}

// SignInAs sets who sits at the browser.
func (p *Provider) SignInAs(person Claims) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.person = person
}

func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	switch fresh := rand.Text(); r.URL.Path {
	case "/.well-known/openid-configuration":
		_ = json.NewEncoder(w).Encode(Claims{"issuer": p.URL, "jwks_uri": p.URL + "/jwks",
			"authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token", "revocation_endpoint": p.URL + "/revoke"})
	case "/jwks":
		_, _ = w.Write(p.JWKS())
	case "/auth":
		p.grants[fresh+r.FormValue("code_challenge")] = p.person
		http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+url.Values{"code": {fresh}, "state": {r.FormValue("state")}}.Encode(), http.StatusFound) //nolint:gosec // a test's provider trusts its client
	case "/token":
		grant := r.FormValue("refresh_token")
		if grant == "" {
			grant = r.FormValue("code") + oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier"))
		}
		if p.grants[grant] == nil || r.FormValue("client_id") != p.Audience {
			http.Error(w, `{"error": "invalid_grant"}`, http.StatusBadRequest)
			return
		}
		p.grants[fresh] = p.grants[grant]
		delete(p.grants, grant)
		_ = json.NewEncoder(w).Encode(Claims{"access_token": "unused", "refresh_token": fresh, "id_token": p.Token(p.grants[fresh])})
	case "/revoke":
		p.revoke(w, r.FormValue("token"))
	default:
		http.NotFound(w, r)
	}
}

// revoke also ends the tokens that have the same claim "grant", if there is one. Like Google, it refuses a token that has ended.
func (p *Provider) revoke(w http.ResponseWriter, token string) {
	if p.grants[token] == nil {
		http.Error(w, `{"error": "invalid_token"}`, http.StatusBadRequest)
	}
	shared := p.grants[token]["grant"]
	maps.DeleteFunc(p.grants, func(other string, c Claims) bool { return other == token || shared != nil && c["grant"] == shared })
}

// ValidTokens counts the refresh tokens and codes that the provider would accept.
func (p *Provider) ValidTokens() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.grants)
}
