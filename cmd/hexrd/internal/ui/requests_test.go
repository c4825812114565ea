package ui

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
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
	if status, body := agent.post("requests/ask", url.Values{"path": {"crm/key"}, "reason": {"<script>alert(1)</script>\x1b\u202e"}}); status != http.StatusOK || !strings.Contains(body, "Request sent") {
		t.Fatalf("the agent can't ask: %d\n%s", status, body)
	}
	sees(agent, "live/requests", ">1<")
	sees(provisioner, "live/requests", ">1<")
	sees(provisioner, "requests", "acme/bot asks for crm/key", `&lt;script&gt;alert(1)&lt;/script&gt;\u001b\u202e`)

	asked, err := bot.Requests(t.Context())
	if err != nil || len(asked) != 1 {
		t.Fatalf("%v, %v", asked, err)
	}
	form := url.Values{
		"id": {strconv.FormatUint(asked[0].GetId(), 10)}, "path": {"crm/key"}, "scope": {asked[0].GetScope()}, "value": {secretValue}, "expires": {"soon"},
	}
	if status, body := provisioner.post("requests/approve", form); status != http.StatusBadRequest || !strings.Contains(body, "expiry: ") {
		t.Errorf("a time that is none answers %d:\n%s", status, body)
	}
	form.Set("expires", "0s")
	if status, _ := provisioner.post("requests/approve", form); status != http.StatusBadRequest {
		t.Errorf("no time at all is taken for no end: %d", status)
	}
	form.Set("expires", "1h")
	if status, body := provisioner.post("requests/approve", form); status != http.StatusOK || !strings.Contains(body, "Approved.") {
		t.Errorf("approve answers %d:\n%s", status, body)
	}
	if status, _ := provisioner.post("requests/deny", form); status != http.StatusConflict {
		t.Errorf("a second answer is taken with %d", status)
	}
	if got, err := bot.Get(t.Context(), "crm/key"); err != nil || got.Text() != secretValue {
		t.Errorf("the agent reads something else: %v", err)
	}
	if _, body := agent.post("requests/ask", url.Values{"path": {"crm/key"}, "reason": {asked[0].GetReason()}}); !strings.Contains(body, "was already answered") {
		t.Errorf("the same request again answers:\n%s", body)
	}
	sees(agent, "requests", "No open requests.", "approved")
	sees(provisioner, "secret?"+url.Values{"path": {"crm/key"}, "scope": {asked[0].GetScope()}}.Encode(), "will be destroyed on")
}

// TestRenewalKeepsTheBinding: the key that follows an expired, brokered one is readable only if the provisioner says so.
func TestRenewalKeepsTheBinding(t *testing.T) {
	t.Parallel()
	const ann, scope = "/hexr/provisioner/acme/ann", "spiffe://hexr.cloud/agent/acme/bot/*"
	c := testcluster.Start(t, 1)
	page := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(ann, time.Hour)}}))
	bot := c.Client("/agent/acme/bot/main")
	stripe, _ := presets.FindPublic("stripe")
	for choice, readable := range map[string]bool{"before": false, "none": true} {
		path := choice + "/stripe"
		if _, err := c.Client(ann).Put(t.Context(), path, []byte(secretValue), client.PutOptions{Scope: scope, Binding: stripe.Binding(), ExpiresIn: time.Second}); err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, "the key to expire", func() bool {
			_, err := bot.Get(t.Context(), path)
			return errors.Is(err, client.ErrNotFound)
		})
		asked, err := bot.RequestSecret(t.Context(), path, "refund")
		if err != nil {
			t.Fatal(err)
		}
		if _, body := page.get("requests"); strings.Contains(body, " selected") || !strings.Contains(body, `<option value="`+choice+`">`) {
			t.Errorf("the page does not leave the choice to the provisioner:\n%s", body)
		}
		form := url.Values{"id": {strconv.FormatUint(asked.GetId(), 10)}, "path": {path}, "scope": {scope}, "value": {secretValue}, "broker": {choice}}
		if status, body := page.post("requests/approve", form); status != http.StatusOK {
			t.Fatalf("approve answers %d:\n%s", status, body)
		}
		if _, err := bot.Get(t.Context(), path); (err == nil) != readable || !readable && !strings.Contains(err.Error(), "BROKERED") {
			t.Errorf("after the choice %q a get ends with %v", choice, err)
		}
	}
}
