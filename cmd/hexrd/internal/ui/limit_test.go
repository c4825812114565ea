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

func TestPageOfACappedKey(t *testing.T) {
	t.Parallel()
	const ann, broker, scope = "/hexr/provisioner/acme/ann", "/hexr/broker/acme/b", "spiffe://hexr.cloud/agent/acme/*"
	c, ctx := testcluster.Start(t, 1), t.Context()
	succeeds := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	binding := &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: "a.example", Place: hexrv1.Place_BEARER}}}
	succeeds(c.Client(ann).Put(ctx, "k", []byte("key-0123456789"), client.PutOptions{Scope: scope, Binding: binding}))
	set, err := c.Client(ann).SetLimit(ctx, "k", client.LimitOptions{Scope: scope, Requests: new(uint64(1)), Per: "month"})
	succeeds(set, err)
	token, err := c.Client("/agent/acme/bot/main").BrokerToken(ctx, "spiffe://hexr.cloud"+broker)
	succeeds(token, err)
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(ann, time.Hour)}}))

	month := time.Now().UTC().Month()
	succeeds(c.Client(broker).Use(ctx, &hexrv1.UseRequest{AgentToken: token, Path: "k", Method: "GET", Host: "a.example", Port: 443, UrlPath: "/"}))
	_, body := v.get("secret?" + url.Values{"path": {"k"}, "scope": {scope}}.Encode())
	if time.Now().UTC().Month() != month {
		t.Skip("the window ended meanwhile")
	}
	for _, want := range []string{"1/month for each agent", "bot: 1 of 1", "cap reached", "This window ends"} {
		if !strings.Contains(body, want) {
			t.Errorf("the page lacks %q:\n%s", want, body)
		}
	}
}
