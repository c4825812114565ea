package api

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestHowToAdmit: the rule that an error names admits the ID. A pattern fits no agent with a longer name than hexrd's.
func TestHowToAdmit(t *testing.T) {
	long := strings.Repeat("a", 64)
	signers := &fsmpb.Signers{Issuers: []*fsmpb.OIDCIssuer{{Name: "b", Kind: "kubernetes", Audience: "hexrd://hexr.cloud/broker"}}}
	for id, want := range map[string]string{
		"spiffe://hexr.cloud/ns/acme/sa/bot":          "add 'spiffe://hexr.cloud/ns/{tenant}/sa/{agent}'`",
		"spiffe://hexr.cloud/ns/acme/sa/" + long:      "add spiffe://hexr.cloud/ns/acme/sa/" + long + " --tenant TENANT --agent AGENT`",
		"spiffe://partner.example/ns/acme/sa/" + long: "add 'spiffe://partner.example/ns/{agent}/sa/*' --tenant TENANT`",
		"spiffe://hexr.cloud/vm/bot":                  "add spiffe://hexr.cloud/vm/bot --tenant TENANT --agent AGENT`",
		"spiffe://hexr.cloud/oidc/b/ns/acme/sa/bot":   "add spiffe://hexr.cloud/oidc/b/ns/acme/sa/bot --broker TENANT/NAME`",
	} {
		if got := howToAdmit(id, &fsm.State{TrustDomain: "hexr.cloud", Signers: signers}); !strings.Contains(got, want) {
			t.Errorf("%s: %s", id, got)
		}
	}
}
