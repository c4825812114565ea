package ui

import (
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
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

// store puts a version, and returns the page of its secret.
func store(t *testing.T, c *client.Client, path, value string, o client.PutOptions) string {
	t.Helper()
	stored, err := c.Put(t.Context(), path, []byte(value), o)
	if err != nil {
		t.Fatal(err)
	}
	return secretPage(path, stored.GetScope())
}

func describe(t *testing.T, c *client.Client, path string) *hexrv1.SecretInfo {
	t.Helper()
	info, err := c.Describe(t.Context(), path, "")
	if err != nil {
		t.Fatal(err)
	}
	return info
}

func TestFieldsAreNotRandomised(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	page := store(t, bot, "db", `{"password":"old","user":"app"}`, client.PutOptions{Object: true})
	if _, body := v.get(page); strings.Contains(body, "secret/random") || !strings.Contains(body, "rotate --file") {
		t.Errorf("the page offers a random value, or no alternative:\n%s", body)
	}
	v.send("secret/random", v.form(page, "secret/rotate"), "rotate db --file")
	if got, err := bot.Get(t.Context(), "db"); err != nil || !got.Object {
		t.Errorf("the fields are gone: %v", err)
	}
	v.submit(store(t, bot, "db", "single", client.PutOptions{}), "secret/random", "Rotated.")
}

func TestRotationKeepsTheExpiry(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	page := store(t, bot, "k", "first", client.PutOptions{ExpiresIn: 48 * time.Hour, Metadata: map[string]string{"owner": "ann"}})
	expiry := describe(t, bot, "k").GetExpiresAt().AsTime()
	for _, step := range []struct {
		change, expires, says string
		want                  time.Time
	}{
		{"rotate", "", "Rotated.", expiry},
		{"random", "", "Rotated.", expiry},
		{"rotate", "soon", "Expires after: enter a time", expiry},
		{"rotate", "7d", "Rotated.", expiry.Add(5 * 24 * time.Hour)},
		{"rotate", "never", "Rotated.", time.Unix(0, 0)},
	} {
		v.submit(page, "secret/"+step.change, step.says, "value", "next", "expires", step.expires)
		if got := describe(t, bot, "k"); got.GetExpiresAt().AsTime().Sub(step.want).Abs() > time.Hour || got.GetMetadata()["owner"] != "ann" {
			t.Errorf("%s with %q leaves %v", step.change, step.expires, got)
		}
	}
}

func TestRollbackWhenTheCurrentVersionIsGone(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	for path, lifetime := range map[string]time.Duration{"destroyed": 0, "expired": time.Second} {
		store(t, bot, path, "first", client.PutOptions{})
		page := store(t, bot, path, "second", client.PutOptions{ExpiresIn: lifetime})
		if lifetime == 0 {
			if _, err := bot.Destroy(t.Context(), path, "", 2); err != nil {
				t.Fatal(err)
			}
		}
		testcluster.Until(t, "the version to be gone", func() bool {
			_, body := v.get(page)
			return strings.Contains(body, "The current version was destroyed")
		})
		v.submit(page, "secret/rollback", "Rolled back.", "version", "1")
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
	store(t, bot, "k", "first", client.PutOptions{})
	store(t, bot, "k", "second", client.PutOptions{})
	page := store(t, bot, "k", "third", client.PutOptions{})
	if _, err := c.Operator.SetSetting(t.Context(), "vault_api", "true"); err != nil {
		t.Fatal(err)
	}
	resp, err := c.HTTP("/agent/acme/bot/main").Post("https://"+c.Addr()+"/v1/secret/delete/k", "", strings.NewReader(`{"versions":[2,3]}`))
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	_, body := v.get(page)
	if !strings.Contains(body, "vault kv undelete") || strings.Contains(body, "secret/undelete") || strings.Contains(body, "secret/rotate") {
		t.Errorf("the page offers what cannot work:\n%s", body)
	}
	v.submit(page, "secret/rollback", "Rolled back.", "version", "1")
	if got, err := bot.Get(t.Context(), "k"); err != nil || got.Text() != "first" {
		t.Errorf("the agent does not get the first value: %v", err)
	}
}
