//go:build oauth

package oauth

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// chromium starts a browser without cookies, which reaches only the world's server and loopback.
func (w *world) chromium(t *testing.T) context.Context {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ProxyServer(w.proxy), chromedp.IgnoreCertErrors,
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.Flag("disable-component-update", true),
		chromedp.WSURLReadTimeout(2*time.Minute), chromedp.Env("HOME="+t.TempDir()))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium does not start as root otherwise
	}
	ctx, cancel := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// onPage waits until a script returns a text.
func onPage(ctx context.Context, t *testing.T, script string) (text string) {
	t.Helper()
	testcluster.Until(t, script, func() bool {
		text, _ = chromedp.Run(ctx, chromedp.Evaluate[string](`document.readyState == "complete" && (`+script+`) || ""`))
		return text != ""
	})
	return text
}

// dialogue is a command that a user answers.
type dialogue struct {
	t      *testing.T
	in     io.Writer
	out    testcluster.Buffer
	exited chan struct{}
}

func (w *world) dialogue(t *testing.T, line string) *dialogue {
	d, cmd := &dialogue{t: t, exited: make(chan struct{})}, w.command("set +e; "+line+"; echo exit $?")
	in, err := cmd.StdinPipe()
	must(t, err)
	d.in, cmd.Stdout, cmd.SysProcAttr = in, io.MultiWriter(&d.out, &w.printed), &syscall.SysProcAttr{Setpgid: true}
	cmd.Stderr = cmd.Stdout
	must(t, cmd.Start())
	go func() {
		_ = cmd.Wait()
		close(d.exited)
	}()
	t.Cleanup(func() {
		if !d.hasExited() {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
		}
		<-d.exited
		t.Log(d.out.String())
	})
	return d
}

func (d *dialogue) hasExited() bool {
	select {
	case <-d.exited:
		return true
	default:
		return false
	}
}

func (d *dialogue) expect(pattern string) string {
	d.t.Helper()
	find := func() string { return regexp.MustCompile("(?s)" + pattern).FindString(d.out.String()) }
	testcluster.Until(d.t, pattern, func() bool { return find() != "" || d.hasExited() })
	if find() == "" {
		d.t.Fatalf("the command did not print %s", pattern)
	}
	return strings.TrimSpace(find())
}

// consent logs in at the printed page, clicks an element of the consent form, and returns the URL that the browser arrives at.
func (d *dialogue) consent(browser context.Context, element string) string {
	must(d.t, chromedp.Do(browser, chromedp.Navigate(d.expect(issuer+`/auth\?\S+\n`)),
		chromedp.SendKeys(chromedp.CSS("[name=login]"), "ann"), chromedp.SendKeys(chromedp.CSS("[name=password]"), "any\r")))
	onPage(browser, d.t, `document.querySelector("[value=consent]") && (setTimeout(() => document.querySelector("`+element+`").click()), "clicked")`)
	return onPage(browser, d.t, `location.pathname == "/callback" && location.href`)
}

func TestConnect(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	p := w.startProvider(t)
	w.write(t, "secret", "\ufeff"+clientSecret+"\r\n")
	const (
		callMCP = `'env; curl -sS -H "Authorization: Bearer $T" ` + mcpURL + `'`
		custom  = "provisioner connect api/crm --no-browser --agent acme/bot --broker custom --to https://api.acme.test --oauth-scopes openid,read "
		asAnn   = `"sub":"ann"`
	)
	p.life.Store(1)
	useAcrossRefresh := func(t *testing.T, line string) {
		before := p.refreshed.Load()
		testcluster.Until(t, "a refresh", func() bool {
			w.shell(t, line, asAnn)
			return p.refreshed.Load() > before
		})
		w.shell(t, line, asAnn)
	}

	t.Run("MCP", func(t *testing.T) {
		must(t, os.Chmod(w.write(t, "browser", "#!/bin/sh\necho \"$1\" >opened"), 0o700))
		d := w.dialogue(t, "export BROWSER=./browser; provisioner connect mcp/docs --mcp "+mcpURL+" --agent acme/bot")
		d.expect(`token endpoint +` + issuer + `/token.*read offline_access.*Continue\?`)
		_, _ = fmt.Fprintln(d.in, "y")
		browser := w.chromium(t)
		d.consent(browser, "button")
		onPage(browser, t, `document.body.innerText.match("Close this tab")?.[0]`)
		d.expect("mcp/docs: version 1 .* hidden, bound to " + mcpURL + ".*exit 0")
		w.shell(t, "cat opened", "code_challenge_method=S256")
		useAcrossRefresh(t, "agent mcp/docs "+callMCP)
		w.shell(t, "! agent mcp/docs 'hexrd get mcp/docs'", "BROKERED")
	})
	t.Run("custom endpoints", func(t *testing.T) {
		d := w.dialogue(t, custom+"--auth-url "+issuer+"/auth --token-url "+issuer+"/token --client-id basic --client-secret-file - <secret")
		d.consent(w.chromium(t), "button")
		d.expect("exit 0")
		useAcrossRefresh(t, `agent api/crm 'curl -sS -H "Authorization: Bearer $T" https://api.acme.test/'`)
	})
	t.Run("pasted, in a project", func(t *testing.T) {
		w.routes.HandleFunc("mcp.acme.test/callback", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "any page") })
		w.shell(t, "mkdir shop; cd shop; echo A=1 >.env; hexrd run --import .env --proxy -- true")
		d := w.dialogue(t, "cd shop; hexrd connect T --yes --no-browser --redirect-url https://mcp.acme.test/callback --mcp "+mcpURL)
		_, _ = fmt.Fprintln(d.in, "a slip\n"+d.consent(w.chromium(t), "button"))
		d.expect("paste the whole URL.*T: version 1 in .*/dev/shop/.*exit 0")
		w.shell(t, "cd shop; hexrd run --others deny -- sh -c "+callMCP, asAnn)
	})
	t.Run("presets", func(t *testing.T) {
		const connect = "provisioner connect api/preset --agent acme/bot --no-browser --client-id ID --client-secret-file secret " +
			"--redirect-url https://api.acme.test/ --broker "
		for _, preset := range []string{"atlassian", "google", "hubspot", "microsoft", "slack", "salesforce --to https://api.acme.test"} {
			w.shell(t, "! "+connect+preset, "Give your consent") // the cluster would accept its binding
		}
		lasting := w.secret("gho_neverExpires")
		w.routes.HandleFunc("POST github.com/login/oauth/access_token", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "access_token="+lasting)
		})
		w.routes.HandleFunc("api.github.com/user", func(w http.ResponseWriter, r *http.Request) {
			respond(w, http.StatusOK, object{"known": r.Header.Get("Authorization") == "Bearer "+lasting})
		})
		d := w.dialogue(t, connect+"github")
		_, _ = fmt.Fprintln(d.in, "https://api.acme.test/?code=c&"+d.expect(`state=\w+\n`))
		d.expect("no refresh token.*exit 0")
		w.shell(t, `agent api/preset 'curl -sS --oauth2-bearer $GITHUB_TOKEN https://api.github.com/user'`, `"known":true`)
	})
	t.Run("another issuer", func(t *testing.T) {
		w.routes.HandleFunc("mcp.acme.test/.well-known/oauth-authorization-server", func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, issuer+"/.well-known/openid-configuration", http.StatusFound)
		})
		const connect = "provisioner connect mcp/alias --yes --no-browser --agent acme/bot --issuer https://mcp.acme.test --mcp " + mcpURL + " "
		d := w.dialogue(t, connect+w.dialogue(t, connect).expect(`--expect-issuer '\S+'`))
		d.consent(w.chromium(t), "button")
		d.expect("exit 0")
		useAcrossRefresh(t, "agent mcp/alias "+callMCP)
	})
	t.Run("no refresh token", func(t *testing.T) {
		only := w.secret("the-only-access-token")
		w.routes.HandleFunc("POST id.acme.test/once", func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("grant_type") == "refresh_token" {
				respond(w, http.StatusBadRequest, object{"error": "invalid_grant"})
				return
			}
			respond(w, http.StatusOK, object{"access_token": only, "expires_in": r.FormValue("life")})
		})
		w.routes.HandleFunc("api.acme.test/once", func(w http.ResponseWriter, r *http.Request) {
			respond(w, http.StatusOK, object{"known": bearer(r) == only})
		})
		for _, c := range []struct{ life, want string }{{"1", "RECONNECT"}, {"3600", `"known":true`}} {
			d := w.dialogue(t, custom+"--client-id ID --redirect-url https://api.acme.test/ --auth-url "+issuer+"/auth --token-url "+issuer+"/once --token-param life="+c.life)
			_, _ = fmt.Fprintln(d.in, "https://api.acme.test/?code=c&"+d.expect(`state=\w+\n`))
			d.expect("no refresh token, so agents get RECONNECT from .*exit 0")
			testcluster.Until(t, c.want, func() bool {
				return strings.Contains(w.shell(t, `agent api/crm 'curl -isS --oauth2-bearer $T https://api.acme.test/once'`), c.want)
			})
		}
	})
	t.Run("refusals", func(t *testing.T) {
		d := w.dialogue(t, custom+"--yes --issuer "+issuer+" --client-id post --client-secret-file secret")
		d.consent(w.chromium(t), "[href$=abort]")
		d.expect("access_denied.*Nothing was stored\nexit 1")

		mcp := " --no-browser --agent acme/bot --mcp " + mcpURL
		for line, want := range map[string]string{
			"provisioner connect k" + mcp:                            "not confirmed",
			"provisioner connect 'a b' --yes" + mcp:                  "path",
			"hexrd dev exec acme/bot -- hexrd connect k --yes" + mcp: "provisioner",
			custom + "--client-id basic":                             "--auth-url",
			"provisioner connect k --broker slack":                   "--redirect-url",
		} {
			if out := w.shell(t, "! "+line, want); strings.Contains(out, "Give your consent") {
				t.Errorf("%s asked for consent in vain", line)
			}
		}
	})
}
