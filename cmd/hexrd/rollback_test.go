package main

import (
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestRollback(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	bot, ann := c.Socket("/agent/acme/bot/main", time.Hour), c.Socket("/hexr/provisioner/acme/ann", time.Hour)
	for _, step := range []struct {
		socket, command, input string
		succeeds               bool
		says                   string
	}{
		{bot, "put k", "first", true, ""},
		{bot, "rollback k", "", false, "no such earlier version"},
		{bot, "put k --expires 1h", "second", true, ""},
		{bot, "rollback k --version 0", "", false, "versions start at 1"},
		{bot, "rollback k --expected-version 1", "", false, "VERSION_CONFLICT"},
		{bot, "rollback k --expected-version 2", "", true, "k: version 1 restored as version 3\n"},
		{bot, "get k", "", true, "first"},
		{bot, "rollback k", "", true, "version 2 restored as version 4; it expires at"},
		{bot, "rollback k --version 1 -o json", "", true, `"restored":1`},

		{ann, "put hidden --agent acme/bot --broker openai", "sk-right-0123456789", true, ""},
		{ann, "put hidden --agent acme/bot", "sk-wrong-0123456789", true, ""},
		{bot, "rollback hidden", "", false, "DENIED"},
		{ann, "rollback hidden --agent acme/bot", "", true, "version 1 restored as version 3"},
		{bot, "get hidden", "", false, "BROKERED"},
		{ann, "put hidden --agent acme/bot --broker anthropic", "sk-ant-0123456789", true, ""},
		{ann, "rollback hidden --agent acme/bot", "", false, "BINDING_CHANGED"},
		{ann, "put hidden --agent acme/bot --broker openai", "sk-any-0123456789", true, ""},
		{ann, "rollback hidden --agent acme/bot --version 3", "", true, "version 3 restored as version 6"},
	} {
		var out strings.Builder
		args := append(strings.Fields(step.command), "--addr", c.Addr(), "--socket", step.socket)
		if code := execute(t.Context(), args, strings.NewReader(step.input), &out, &out); (code == 0) != step.succeeds || !strings.Contains(out.String(), step.says) {
			t.Errorf("hexrd %s: want %q, got exit code %d: %s", step.command, step.says, code, &out)
		}
	}
}
