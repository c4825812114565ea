package ui

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestAgentsAreOffered: an operator finds every secret by clicking, also of an agent that never called and whose put the
// feed no longer has.
func TestAgentsAreOffered(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/operator/ann", time.Hour)}})
	s.viewer.feed.close()
	v := visit(t, s)
	shows := func(page string, texts ...string) {
		t.Helper()
		if _, body := v.get(page); slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) }) {
			t.Errorf("%s lacks one of %q:\n%s", page, texts, body)
		}
	}
	fill(t, c)
	shows("secrets", ">acme/billing</a>", ">acme/researcher</a>", ">all of acme</a>")
	shows("secrets?tenant=acme&agent=researcher", "No, hidden from the program", "api.openai.com", "Yes, secret but readable", "warehouse/password")

	role := client.PutOptions{Scope: "spiffe://hexr.cloud/agent/news/crew/writer"}
	if _, err := c.Client("/agent/news/crew/writer").Put(t.Context(), "cms/key", []byte(secretValue), role); err != nil {
		t.Fatal(err)
	}
	shows("secrets?tenant=news", ">news/crew</a>", "No shared secrets.")
	shows("secrets?tenant=news&agent=crew", "For news/crew/writer", "cms/key")
}

// TestQuietTenantIsOffered on the first load, after more rows than a load could scan. A search that fails is not shown as complete.
func TestQuietTenantIsOffered(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const operator, notice = "/hexr/operator/cy", "may be incomplete"
	c := testcluster.Start(t, 1)
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(operator, time.Hour)}})
	s.viewer.feed.close()
	succeeds := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	succeeds(c.Operator.SetSetting(t.Context(), "audit_scan_max", "1000"))
	succeeds(c.Client("/agent/busy/bot/main").BatchGet(t.Context(), slices.Repeat([]string{"key"}, indexPages*1000), ""))
	succeeds(c.Client("/agent/quiet/bot/main").Put(t.Context(), "key", []byte(secretValue), client.PutOptions{}))
	v := visit(t, s)
	if _, body := v.get("secrets"); !strings.Contains(body, ">quiet/bot</a>") || strings.Contains(body, notice) {
		t.Errorf("the first load is incomplete:\n%s", body)
	}
	_ = s.viewer.client.Close()
	if _, body := v.get("secrets"); !strings.Contains(body, notice) {
		t.Errorf("a failed search looks complete:\n%s", body)
	}
}
