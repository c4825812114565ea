//go:build browser

package ui

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// openTeamConsole opens the console of somebody who is a provisioner of acme and an auditor.
func openTeamConsole(t *testing.T) (*testcluster.Cluster, *browser) {
	c := testcluster.Start(t, 1)
	as := func(id string) client.Config {
		return client.Config{Addrs: c.Addresses(), Socket: c.Socket(id, time.Hour)}
	}
	b := openBrowser(t)
	b.do(chromedp.Navigate(open(t, Config{Client: as("/hexr/auditor/ann"), Provisioner: new(as("/hexr/provisioner/acme/ann"))}).Address()))
	b.see("h1", "Cluster")
	return c, b
}

func TestInABrowserFormsActOnce(t *testing.T) {
	c, b := openTeamConsole(t)
	bot := c.Client("/agent/acme/bot/main")
	b.leave(`location = "secrets"`)
	b.click("summary", "New secret")
	b.typeInto("#path", "crm key")
	b.typeInto("#value", secretValue)
	b.typeInto("#agent", "bot")
	b.click("button", "Store")
	b.see(`p[@class="mistake"]`, "Path: not a valid path")
	b.until("the form to keep all but the value", `(f => document.activeElement == f.path && f.path.value == "crm key" && f.agent.value == "bot" && !f.value.value)(
		document.querySelector("[action='secret/put']"))`)
	b.look("mistake")
	b.typeInto("#path", "crm/key")
	b.typeInto("#value", "good")
	b.click("button", "Store")
	b.see("p", "Stored.")
	b.leave(`location = "cluster"`)
	b.leave(`history.back()`)
	b.until("the message to be gone", `document.querySelector("h1").textContent == "crm/key" && !document.querySelector(".notice.good")`)

	page := store(t, bot, "k", "good", client.PutOptions{})
	store(t, bot, "k", "bad", client.PutOptions{})
	b.leave(`location = "` + page + `"`)
	b.click("summary", "Roll back")
	b.leave(`const form = document.querySelector("[action='secret/rollback']");
		fetch(form.action, {method: "POST", body: new URLSearchParams(new FormData(form)), redirect: "manual"}).then(() => form.submit())`)
	b.see("p", "Rolled back.")
	b.leave(`location.reload()`)
	b.lacks(".notice.good")
	if got, err := bot.Get(t.Context(), "k"); err != nil || got.Text() != "good" || got.Version != 3 {
		t.Errorf("after a repeated form and a reload, the agent gets version %d: %v", got.Version, err)
	}

	b.click("summary", "Delete")
	b.click("button", "Delete k")
	b.see("button", "Restore")
	read[bool](b, `addEventListener("click", e => window.ignored = e.defaultPrevented) ?? true`)
	b.do(chromedp.DoubleClick(find("button", "Restore"))) // it sends only the second click
	b.until("the second click of a double click to be ignored", `window.ignored === true`)
}

func TestInABrowserRequestsAndRefusals(t *testing.T) {
	c, b := openTeamConsole(t)
	writer, editor := c.Client("/agent/acme/bot/writer"), c.Client("/agent/acme/bot/editor")
	ask := func(role *client.Client, path string) {
		if _, err := role.RequestSecret(t.Context(), path, "to publish"); err != nil {
			t.Fatal(err)
		}
	}
	b.click("a", "Requests")
	b.see("p", "No open requests.")
	ask(writer, "cms/key")
	b.see("dd", "All roles of acme/bot")
	b.click("summary", "Approve")
	b.typeInto("input[name=expires]", "2d")
	b.typeInto("textarea[name=value]", secretValue)
	ask(editor, "cms/key")
	ask(editor, "mail/key")
	b.see("dd", "acme/bot/writer, acme/bot/editor")
	b.see("a", "Requests 2")
	for i, change := range []func(context.Context, string) error{c.Operator.Block, c.Operator.Unblock} { // the page's updates fail meanwhile
		if err := change(t.Context(), "spiffe://hexr.cloud/hexr/provisioner/acme/ann"); err != nil {
			t.Fatal(err)
		}
		b.until("the page to say whether it is current", fmt.Sprintf(`document.body.innerText.includes("Cannot load the requests") == %v`, i == 0))
	}
	if !read[bool](b, `document.activeElement.name == "value"`) {
		t.Error("the update has taken the focus from the field")
	}
	b.click("button", "Approve") // with what was typed before the update
	b.see("p", "Approved.")
	b.seeRow("cms/key", "approved for all roles of acme/bot")

	expiry := describe(t, writer, "cms/key").GetExpiresAt()
	b.leave(`location = "` + secretPage("cms/key", botScope) + `"`)
	b.click("summary", "Rotate")
	b.see("p", "also expires on "+date(expiry))
	b.look("expiry")
	b.typeInto("#value", secretValue+"2")
	b.click("button", "Rotate to this value")
	b.see("p", "Rotated.")
	if got := describe(t, writer, "cms/key"); got.GetVersion() != 2 || got.GetExpiresAt().AsTime().Sub(expiry.AsTime()).Abs() > time.Hour {
		t.Errorf("the rotation leaves %v", got)
	}

	page := store(t, writer, "draft/key", "v", client.PutOptions{Scope: "writer"})
	if _, err := editor.Get(t.Context(), "draft/key"); err == nil {
		t.Fatal("another role reads the secret")
	}
	b.click("a", "Activity")
	b.see("h1", "Activity")
	b.typeInto("input[name=search]", "refused: denied acme/bot/editor")
	b.until("only the refusal to be shown", `(rows => rows.length == 1 && rows[0].textContent.includes("draft/key"))(document.querySelectorAll("#accesses tbody tr"))`)
	b.leave(`location = "` + page + `"`)
	b.seeRow("acme/bot/editor", "refused: denied")
}
