package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestLimit(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const scope = "spiffe://hexr.cloud/agent/acme/"
	c := testcluster.Start(t, 1)
	bot, ann := c.Socket("/agent/acme/bot/main", time.Hour), c.Socket("/hexr/provisioner/acme/ann", time.Hour)
	for _, step := range []struct {
		socket, command string
		succeeds        bool
		says            string // a regular expression
	}{
		{ann, "limit k --tenant acme", false, "give --requests"},
		{ann, "limit k --tenant acme --requests 0/day", false, "positive number"},
		{ann, "limit k --tenant acme --requests 5", false, "such as 500/day"},
		{ann, "limit k --tenant acme --requests 5/year", false, "day, week or month"},
		{ann, "limit k --tenant acme --requests 5/day", false, "NOT_FOUND"},
		{bot, "put k", true, ""},
		{ann, "put k --tenant acme", true, ""},
		{ann, "limit k --tenant acme --requests 5/day", false, "NOT_BROKERED"},
		{ann, "put k --tenant acme --broker github", true, ""},
		{ann, "put k --agent acme/crew", true, ""},

		{ann, "limit k --agent acme/crew --read-only", true, `GraphQL.*\n.*acme/\* \(no limit\).*\n$`},
		{ann, "put k --tenant acme", true, `hexrd destroy.*\n.*also remove its limit \(read-only\)`},
		{ann, "put k --agent acme/crew", true, ""},
		{ann, "limit k --tenant acme --requests 5/day", true, `acme/bot/\* is not hidden.* --addr .* --socket .*\n.*acme/crew/\* \(read-only\)`},
		{ann, "destroy k --all --scope " + scope + "bot/*", true, ""},
		{ann, "limit k --requests 5/day --scope " + scope + "crew/*", true, "k: 5/day for each agent, read-only\n"},
		{ann, "limit k --agent acme/crew --read-only=false", true, "^k: 5/day for each agent\n$"},
		{ann, "describe k --tenant acme", true, "limit    5/day for each agent\nrequests .*\n +none yet"},
		{bot, "describe k", true, "bot: 0 of 5"},
		{bot, "limit k --lift --tenant acme", false, "WRONG_CLASS"},

		{ann, "limit k --agent acme/crew --requests none", true, "k: no limit"},
		{ann, "put k --tenant acme --broker none", false, "HAS_LIMIT"},
		{ann, "limit k --tenant acme --lift", true, "^k: no limit\n$"},
		{ann, "put k --tenant acme --broker none", true, ""},
		{ann, "put llm --tenant acme --broker openai", true, ""},
		{ann, "limit llm --tenant acme --read-only", false, "GitHub or GitLab"},
		{ann, "put llm --tenant acme --broker custom --to https://api.openai.com --methods GET,HEAD", true, ""},

		{ann, "put GITHUB_TOKEN --agent acme/bot --broker github", true, ""},
		{ann, "put GH_TOKEN --tenant acme --broker github", true, ""},
		{ann, "put GITHUB_PAT --agent acme/bot --broker none", true, ""},
		{ann, "put own --agent acme/bot --broker custom --to https://api.github.com", true, ""},
		{ann, "put lab --agent acme/bot --broker gitlab", true, ""},
		{ann, "limit GITHUB_TOKEN --agent acme/bot --read-only", true,
			`GraphQL.*\n.*hexrd limit GH_TOKEN --read-only --scope '` + scope + `\*' --addr .*\n.*GITHUB_PAT .* not hidden.*\n.* own .*--methods.*\n$`},
		{ann, "limit GH_TOKEN --read-only --scope " + scope + "*", true, "hexrd limit k .*crew"},
		{ann, "delete GITHUB_PAT --agent acme/bot", true, ""},
		{ann, "put own --agent acme/bot --broker custom --to https://api.github.com --methods GET,HEAD", true, ""},
		{ann, "limit GITHUB_TOKEN --agent acme/bot --read-only", true, `GraphQL.*\n$`},
		{ann, "limit lab --agent acme/bot --read-only", true, `GraphQL.*\n.*GET /jwt/auth.*\n$`},
		{ann, "put hosted --agent acme/bot --broker custom --to https://git.acme.test --basic oauth2", true, ""},
		{ann, "limit hosted --agent acme/bot --read-only", true, `GET /jwt/auth.*\n$`},
	} {
		var out strings.Builder
		args := append(strings.Fields(step.command), "--addr", c.Addr(), "--socket", step.socket)
		code := execute(t.Context(), args, strings.NewReader("key-0123456789"), &out, &out)
		if (code == 0) != step.succeeds || !regexp.MustCompile(step.says).MatchString(out.String()) {
			t.Errorf("hexrd %s: want %q, got exit code %d: %s", step.command, step.says, code, &out)
		}
	}
}
