package ui

import (
	"strings"
	"sync"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

func TestEachFormActsOnce(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	store(t, bot, "k", "good", client.PutOptions{})
	page := store(t, bot, "k", "bad", client.PutOptions{})
	for _, step := range []struct {
		change, says string
		version      uint64
	}{
		{"rollback", "Rolled back.", 3}, {"rotate", "Rotated.", 4}, {"random", "Rotated.", 5}, {"delete", "Deleted.", 5}, {"undelete", "Restored.", 5},
	} {
		action := "secret/" + step.change
		form := v.form(page, action, "version", "1", "value", "next")
		var clicks sync.WaitGroup
		for range 3 {
			clicks.Go(func() { v.post(action, form) })
		}
		clicks.Wait()
		v.send(action, form, step.says)
		_, body := v.get(page)
		if strings.Contains(body, step.says) {
			t.Errorf("a reload says %q again", step.says)
		}
		if got := describe(t, bot, "k").GetVersion(); got != step.version {
			t.Fatalf("%s leaves version %d, want %d", step.change, got, step.version)
		}
	}
}

func TestEarlierFormIsNotRepeated(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	page := store(t, bot, "k", "v", client.PutOptions{})
	deletion := v.form(page, "secret/delete")
	v.send("secret/delete", deletion, "Deleted.")
	v.submit(page, "secret/undelete", "Restored.")
	v.send("secret/delete", deletion, "already sent")
	if describe(t, bot, "k").GetDeletedAt() != nil {
		t.Error("the secret was deleted again")
	}
}

func TestStalePageChangesNothing(t *testing.T) {
	t.Parallel()
	bot, v := botAndConsole(t)
	page := store(t, bot, "k", "first", client.PutOptions{})
	store(t, bot, "k", "second", client.PutOptions{})
	for _, change := range []string{"rollback", "rotate", "random", "delete"} {
		form := v.form(page, "secret/"+change, "version", "1", "value", "stale")
		store(t, bot, "k", "newer", client.PutOptions{})
		v.send("secret/"+change, form, "has changed since that page was loaded")
		if got, err := bot.Get(t.Context(), "k"); err != nil || got.Text() != "newer" {
			t.Fatalf("a stale %s has replaced the newer value: %v", change, err)
		}
	}
	v.submit("secrets", "secret/put", "switched identity", "path", "new", "value", "v", "viewer", "acme/bot")
}

func TestMistakeNamesItsField(t *testing.T) {
	t.Parallel()
	_, v := botAndConsole(t)
	for _, c := range []struct{ field, typed, says string }{
		{"path", "a b", "Path: not a valid path"},
		{"agent", "acme/bot", "Agent: enter one name"},
		{"agent", "..", "Agent: enter one name"},
		{"rotation", "monthly", "Rotation interval: "},
		{"rotation", "4000d", "Rotation interval: "},
		{"rotation", "1ms", "Rotation interval: "},
		{"value", "word", "Value: the value can&#39;t be hidden"},
		{"broker", "", "Who uses the value: this looks like a key for openai"},
	} {
		form := v.form("secrets", "secret/put", "path", "OPENAI_API_KEY", "value", secretValue, "agent", "bot", "broker", "openai", "rotation", "9d", c.field, c.typed)
		_, body := v.post("secret/put", form)
		wanted := []string{c.says, `<details class="form" open>`}
		for _, kept := range []string{"path", "agent", "rotation"} {
			wanted = append(wanted, `name="`+kept+`" value="`+form.Get(kept)+`"`)
		}
		for _, want := range wanted {
			if !strings.Contains(body, want) || strings.Count(body, "aria-invalid") != 1 {
				t.Errorf("with %s=%q, the page lacks %s, or does not mark one field:\n%s", c.field, c.typed, want, body)
			}
		}
	}
	v.submit("secrets", "secret/put", "Stored. A broker sends it to api.openai.com", "path", "OPENAI_API_KEY", "value", " "+secretValue+" ", "broker", "openai")
	v.submit("secrets", "secret/put", "Stored. A broker sends it", "path", "OPENAI_API_KEY", "value", secretValue, "agent", "bot") // as the tenant's
}
