package ui

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestRequestIsAnswered: an agent asks on its page, a provisioner approves on its own, and what the agent wrote stays text.
func TestRequestIsAnswered(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	pageOf := func(id string) *visitor {
		return visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(id, time.Hour)}}))
	}
	agent, provisioner, bot := pageOf("/agent/acme/bot/main"), pageOf("/hexr/provisioner/acme/ann"), c.Client("/agent/acme/bot/main")
	sees := func(v *visitor, page string, texts ...string) {
		t.Helper()
		status, body := v.get(page)
		for _, text := range texts {
			if status != http.StatusOK || !strings.Contains(body, text) {
				t.Errorf("%s answers %d without %q:\n%s", page, status, text, body)
			}
		}
	}
	sees(provisioner, "requests", "No open requests.")
	const reason = "<script>alert(1)</script>\x1b\u202e"
	agent.submit("requests", "requests/ask", "Path: not a valid path", "path", "crm key", "reason", reason)
	agent.submit("requests", "requests/ask", "Reason: shorten it", "path", "crm/key", "reason", strings.Repeat("ü", 201))
	agent.submit("requests", "requests/ask", "Request sent", "path", "crm/key", "reason", reason)
	pageOf("/agent/acme/bot/writer").submit("requests", "requests/ask", "has already asked", "path", "crm/key", "reason", "mine")
	sees(agent, "live/count", ">1<")
	sees(provisioner, "live/count", ">1<")
	sees(provisioner, "requests", "acme/bot/main, acme/bot/writer", "All roles of acme/bot", `&lt;script&gt;alert(1)&lt;/script&gt;\u001b\u202e`)

	deny := provisioner.form("requests", "requests/deny")
	for _, step := range [][2]string{{"soon", "Expires after: "}, {"0s", "Expires after: "}, {"1h", "Approved. Agents read it."}} {
		provisioner.submit("requests", "requests/approve", step[1], "value", secretValue, "expires", step[0])
	}
	provisioner.send("requests/deny", deny, "REQUEST_NOT_OPEN")
	if got, err := bot.Get(t.Context(), "crm/key"); err != nil || got.Text() != secretValue {
		t.Errorf("the agent reads something else: %v", err)
	}
	agent.submit("requests", "requests/ask", "was already answered", "path", "crm/key", "reason", reason)
	sees(agent, "requests", "No open requests.", "approved")
	sees(provisioner, secretPage("crm/key", botScope), "will be destroyed on")
}

// TestRenewalKeepsTheBinding: the key that follows an expired, hidden one is readable only if the provisioner says so.
func TestRenewalKeepsTheBinding(t *testing.T) {
	t.Parallel()
	const ann, scope = "/hexr/provisioner/acme/ann", "spiffe://hexr.cloud/agent/acme/bot/*"
	c := testcluster.Start(t, 1)
	page := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(ann, time.Hour)}}))
	bot := c.Client("/agent/acme/bot/main")
	stripe, _ := presets.FindPublic("stripe")
	for choice, readable := range map[string]bool{"": false, "none": true} {
		path := "stripe" + choice
		if _, err := c.Client(ann).Put(t.Context(), path, []byte(secretValue), client.PutOptions{Scope: scope, Binding: stripe.Binding(), ExpiresIn: time.Second}); err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, "the key to expire", func() bool {
			_, err := bot.Get(t.Context(), path)
			return errors.Is(err, client.ErrNotFound)
		})
		if _, err := bot.RequestSecret(t.Context(), path, "refund"); err != nil {
			t.Fatal(err)
		}
		page.submit("requests", "requests/approve", "Approved.", "value", secretValue, "broker", choice)
		if _, err := bot.Get(t.Context(), path); (err == nil) != readable || !readable && !strings.Contains(err.Error(), "BROKERED") {
			t.Errorf("after the choice %q a get ends with %v", choice, err)
		}
	}
}
