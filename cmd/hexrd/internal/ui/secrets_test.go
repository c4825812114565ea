package ui

import (
	"net/url"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestPagesOfDatabasesAndGrants(t *testing.T) {
	t.Parallel()
	const provisioner, scope = "/hexr/provisioner/acme/ann", "spiffe://hexr.cloud/agent/acme/*"
	c := testcluster.Start(t, 1)
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(provisioner, time.Hour)}}))
	for _, s := range []struct {
		value, shows string
		rotates      bool
		binding      *hexrv1.Binding
	}{
		{"pw", "logs in to the database &lt;app&gt; at db.example as bot", true, &hexrv1.Binding{
			Targets: []*hexrv1.Target{{Host: "db.example", Place: hexrv1.Place_POSTGRES, Name: "bot", Database: "<app>"}},
		}},
		{"42:a-bot-token", "sends it to api.example/file/bot{}", true, &hexrv1.Binding{
			Targets: []*hexrv1.Target{{Host: "api.example", Prefix: "/file", Place: hexrv1.Place_PATH, Before: "bot"}},
		}},
		{`{"refresh_token":"t"}`, "from https://id.example/token and sends only those to api.example</dd>\n  <dt>Token scope</dt><dd>mail", false, &hexrv1.Binding{
			Targets:  []*hexrv1.Target{{Host: "api.example", Place: hexrv1.Place_BEARER}},
			Exchange: &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: "https://id.example/token", ClientId: "1", Params: map[string]string{"scope": "mail"}},
		}},
	} {
		if _, err := c.Client(provisioner).Put(t.Context(), "k", []byte(s.value), client.PutOptions{Scope: scope, Binding: s.binding}); err != nil {
			t.Fatal(err)
		}
		_, body := v.get("secret?" + url.Values{"path": {"k"}, "scope": {scope}}.Encode())
		if !strings.Contains(body, s.shows) || strings.Contains(body, "Rotate to this value") != s.rotates {
			t.Errorf("want %q, and a form to rotate: %t\n%s", s.shows, s.rotates, body)
		}
	}
}
