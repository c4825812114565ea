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
