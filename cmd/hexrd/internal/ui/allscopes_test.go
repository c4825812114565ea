package ui

import (
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestProvisionerSeesItsWholeTenant: it cannot read the audit log, and need not know its agents' names.
func TestProvisionerSeesItsWholeTenant(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	fill(t, c)
	const ann, agents = "/hexr/provisioner/acme/ann", "spiffe://hexr.cloud/agent/"
	for id, scope := range map[string]string{ann: "acme/crew/writer", "/hexr/provisioner/acme2/eve": "acme2/bot/*"} {
		if _, err := c.Client(id).Put(t.Context(), "warehouse/password", []byte(secretValue), client.PutOptions{Scope: agents + scope}); err != nil {
			t.Fatal(err)
		}
	}
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(ann, time.Hour)}}))
	for page, texts := range map[string][]string{
		"secrets":            {"For all agents of acme", "For acme/crew/writer", "api-keys/stripe", ">acme/billing</a>"},
		"secrets?agent=crew": {"For all agents of acme", "For acme/crew/writer", ">all of acme</a>"},
		"secret?path=warehouse/password&scope=" + agents + "acme/*": {">acme/crew/writer</a>", "shadows this secret"},
	} {
		_, body := v.get(page)
		for _, text := range texts {
			if !strings.Contains(body, text) || strings.Contains(body, "acme2") {
				t.Errorf("%s lacks %q, or shows another tenant:\n%s", page, text, body)
			}
		}
	}
}
