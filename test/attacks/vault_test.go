package attacks

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// repeatThroughVault sends the Vault form of a native request, with the same certificate, and then with a token for it. Whatever
// the native route refused must be refused, and only those who got the victim's value may get it again.
func (a *attack) repeatThroughVault(certs []tls.Certificate, text string, native reply) {
	a.t.Helper()
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
	if err != nil || r.Header.Get("Authorization") != "" {
		return
	}
	line, body := vaultForm(r)
	if denied := native.status == 401 || native.status == 403; line == "" || r.Method != "GET" && !denied {
		return // repeating a change that was allowed would disturb the row
	}
	r.Header.Set("Content-Length", fmt.Sprint(len(body)))
	try := func(with string, certs []tls.Certificate) {
		var headers strings.Builder
		_ = r.Header.Write(&headers)
		got := a.exchange(certs, line+" HTTP/1.0\r\n"+headers.String()+"\r\n"+body)
		refused, empty := native.status != 200, strings.Contains(native.body, `"paths":[]`)
		if (got.status/100 == 4) != (refused || empty) || strings.Contains(got.body, canaryValue) != strings.Contains(native.body, canaryValue) {
			a.t.Errorf("%.200s with a %s: %s; natively: %s", line, with, got, native)
		}
	}
	try("certificate", certs)
	var login struct {
		Auth struct {
			Token string `json:"client_token"`
		}
	}
	_ = json.Unmarshal([]byte(a.exchange(certs, "POST /v1/auth/cert/login HTTP/1.0\r\n\r\n").body), &login)
	if login.Auth.Token != "" {
		r.Header.Set("X-Vault-Token", login.Auth.Token)
		try("token", nil)
	} else if strings.Contains(native.body, canaryValue) {
		a.t.Error("a caller that can read cannot log in")
	}
}

// vaultForm returns the method and target, and the body. The first is empty if Vault's API has no such request.
func vaultForm(r *http.Request) (line, body string) {
	var put struct{ Scope string }
	sent, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(sent, &put)
	query, err := url.ParseQuery(r.URL.RawQuery)
	mount := mountOf(cmp.Or(query.Get("scope"), put.Scope))
	target, _, _ := strings.Cut(r.RequestURI, "?")
	path, isSecret := strings.CutPrefix(target, "/v1/secrets/")
	path, verb, _ := strings.Cut(path, ":")
	query.Del("scope")
	switch kind := r.Method + " " + verb; {
	case err != nil || mount == "":
	case target == "/v1/secrets" && kind == "GET " && len(query) == 0:
		return "LIST " + mount + "/metadata/", ""
	case !isSecret:
	case kind == "GET " && (len(query) == 0 || query.Has("version")):
		return "GET " + mount + "/data/" + path + "?" + query.Encode(), string(sent)
	case kind == "GET describe", kind == "GET versions":
		return "GET " + mount + "/metadata/" + path, ""
	case kind == "PUT ":
		return "PUT " + mount + "/data/" + path, `{"data":{"value":"x"}}`
	case kind == "DELETE " && query.Has("destroy"):
		return "DELETE " + mount + "/metadata/" + path, ""
	case kind == "DELETE ":
		return "DELETE " + mount + "/data/" + path, ""
	case kind == "POST undelete":
		return "POST " + mount + "/undelete/" + path, `{"versions":[1]}`
	}
	return "", ""
}

// mountOf keeps a malformed scope malformed. It returns "" if no mount resembles the scope.
func mountOf(scope string) string {
	names, full := strings.CutPrefix(scope, "spiffe://hexr.cloud/agent/")
	names, wide := strings.CutSuffix(names, "/*")
	switch {
	case scope == "":
		return "/v1/secret"
	case !full:
		return ""
	case !wide:
		return "/v1/process/" + url.PathEscape(names)
	case strings.Contains(names, "/"):
		return "/v1/agent/" + url.PathEscape(names)
	}
	return "/v1/tenant/" + url.PathEscape(names)
}
