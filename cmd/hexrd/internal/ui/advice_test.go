package ui

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestAdviceOnReadableSecrets(t *testing.T) {
	for _, c := range []struct {
		path, owner string
		dev         bool
		want        string
	}{
		{"ACME_KEY", "dev/shop/*", true, "hexrd hide --as dev/shop -- COMMAND"},
		{"SLACK_WEBHOOK_URL", "dev/shop/writer", true, "hexrd hide --as dev/shop/writer -- COMMAND"},
		{"DATABASE_URL", "dev/shop/*", true, "hexrd run --as dev/shop --import .env --allow-host HOST -- true"},
		{"WEBHOOK_SECRET", "dev/shop/*", true, ""},
		{"VITE_OPENAI_API_KEY", "dev/shop/*", true, ""},
		{"REDIS_URL", "dev/shop/*", true, ""},
		{"keys/acme", "dev/shop/*", true, "hexrd put keys/acme --broker SERVICE --agent dev/shop"},
		{"ACME_KEY", "dev/*", true, "hexrd put ACME_KEY --broker SERVICE --tenant dev"},
		{"ACME_KEY", "acme/bot/main", false, "hexrd put ACME_KEY --broker SERVICE --scope spiffe://td/agent/acme/bot/main"},
	} {
		s := &hexrv1.SecretInfo{Path: c.path, Scope: "spiffe://td/agent/" + c.owner}
		if got := adviceOn(s, c.dev); got.Command != c.want {
			t.Errorf("%v: got %q", c, got.Command)
		}
		if s.Binding = new(hexrv1.Binding); adviceOn(s, c.dev) != nil {
			t.Errorf("%v: advice on a hidden key", c)
		}
	}
}

func TestAdviceOnAShortKeyNeedsNoFile(t *testing.T) {
	got := adviceOn(&hexrv1.SecretInfo{Path: "SEARCH_KEY", Scope: "spiffe://td/agent/dev/crew/*", Size: 11}, true)
	if want := (advice{"To hide it:", "hexrd put SEARCH_KEY --broker custom --to https://HOST --agent dev/crew"}); *got != want {
		t.Errorf("got %q", *got)
	}
}
