package hexrv1

import "testing"

func TestSplitID(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]struct{ tenant, agent, scope string }{
		"/agent/acme/bot/main":        {"acme", "bot", "spiffe://td/agent/acme/bot/*"},
		"/agent/acme/bot/*":           {"acme", "bot", "spiffe://td/agent/acme/bot/*"},
		"/agent/acme/*":               {"acme", "", "spiffe://td/agent/acme/*"},
		"/hexr/provisioner/agent/ann": {"agent", "", "spiffe://td/agent/agent/*"},
		"/hexr/operator/ann":          {},
		"/ns/agent/sa/bot":            {},
		"/agent/acme/bot":             {},
		"":                            {},
	} {
		got := SplitID("spiffe://td" + path)
		if got != (ID{"td", path, want.tenant, want.agent}) || want.scope != "" && got.Scope() != want.scope {
			t.Errorf("%q: %+v, with the scope %s", path, got, got.Scope())
		}
	}
}
