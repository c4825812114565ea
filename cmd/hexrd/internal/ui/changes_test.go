package ui

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// botAndConsole returns an agent's client, and its provisioner's console.
func botAndConsole(t *testing.T) (*client.Client, *visitor) {
	t.Helper()
	c := testcluster.Start(t, 1)
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/provisioner/acme/ann", time.Hour)}})
	return c.Client("/agent/acme/bot/main"), visit(t, s)
}

// putForForm stores a version, and returns the form fields that name its secret.
func putForForm(t *testing.T, c *client.Client, path, value string, o client.PutOptions) url.Values {
	t.Helper()
	stored, err := c.Put(t.Context(), path, []byte(value), o)
	if err != nil {
		t.Fatal(err)
	}
	return url.Values{"path": {path}, "scope": {stored.GetScope()}}
}

func TestFieldsAreNotRandomised(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	form := putForForm(t, bot, "db", `{"password":"old","user":"app"}`, client.PutOptions{Object: true})
	if _, body := v.get("secret?" + form.Encode()); strings.Contains(body, "secret/random") || !strings.Contains(body, "rotate --file") {
		t.Errorf("the page offers a random value, or no alternative:\n%s", body)
	}
	if status, body := v.post("secret/random", form); status != http.StatusConflict || !strings.Contains(body, "rotate db --file") {
		t.Errorf("a stale page's form gets %d:\n%s", status, body)
	}
	if got, err := bot.Get(t.Context(), "db"); err != nil || !got.Object {
		t.Errorf("the fields are gone: %v", err)
	}
	if status, body := v.post("secret/random", putForForm(t, bot, "db", "single", client.PutOptions{})); status != http.StatusOK {
		t.Errorf("a single value gets %d:\n%s", status, body)
	}
}

func TestRollbackWhenTheCurrentVersionIsGone(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	for path, lifetime := range map[string]time.Duration{"destroyed": 0, "expired": time.Second} {
		putForForm(t, bot, path, "first", client.PutOptions{})
		form := putForForm(t, bot, path, "second", client.PutOptions{ExpiresIn: lifetime})
		if lifetime == 0 {
			if _, err := bot.Destroy(t.Context(), path, "", 2); err != nil {
				t.Fatal(err)
			}
		}
		var page string
		testcluster.Until(t, "the version to be gone", func() bool {
			_, page = v.get("secret?" + form.Encode())
			return strings.Contains(page, "The current version was destroyed")
		})
		for _, field := range regexp.MustCompile(`name="(current|version)"(?:><option)? value="(\d+)"`).FindAllStringSubmatch(page, -1) {
			form.Set(field[1], field[2])
		}
		for _, want := range []int{http.StatusOK, http.StatusConflict} { // the second time, the page is stale
			if status, _ := v.post("secret/rollback", form); status != want {
				t.Errorf("%s: the rollback gets %d, want %d", path, status, want)
			}
		}
		if got, err := bot.Get(t.Context(), path); err != nil || got.Text() != "first" {
			t.Errorf("%s: the agent does not get the first value: %v", path, err)
		}
	}
}

func TestRollbackWhenVaultDeletedTheCurrentVersion(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/provisioner/acme/ann", time.Hour)}}))
	bot := c.Client("/agent/acme/bot/main")
	putForForm(t, bot, "k", "first", client.PutOptions{})
	putForForm(t, bot, "k", "second", client.PutOptions{})
	form := putForForm(t, bot, "k", "third", client.PutOptions{})
	if _, err := c.Operator.SetSetting(t.Context(), "vault_api", "true"); err != nil {
		t.Fatal(err)
	}
	resp, err := c.HTTP("/agent/acme/bot/main").Post("https://"+c.Addr()+"/v1/secret/delete/k", "", strings.NewReader(`{"versions":[2,3]}`))
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	_, page := v.get("secret?" + form.Encode())
	if !strings.Contains(page, "vault kv undelete") || strings.Contains(page, "secret/undelete") || strings.Contains(page, "secret/rotate") {
		t.Errorf("the page offers what cannot work:\n%s", page)
	}
	for _, field := range regexp.MustCompile(`name="(current|version)"(?:><option)? value="(\d+)"`).FindAllStringSubmatch(page, -1) {
		form.Set(field[1], field[2])
	}
	v.post("secret/rollback", form)
	if got, err := bot.Get(t.Context(), "k"); err != nil || got.Text() != "first" {
		t.Errorf("the agent does not get the first value: %v", err)
	}
}
