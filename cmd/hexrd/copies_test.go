package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// keyHolder runs commands as one identity.
type keyHolder struct {
	t     *testing.T
	flags string
}

func newKeyHolder(t *testing.T, c *testcluster.Cluster, id string) keyHolder {
	return keyHolder{t, " --addr " + c.Addr() + " --socket " + c.Socket(id, time.Hour)}
}

func (h keyHolder) exits(want int, command, input string) string {
	h.t.Helper()
	var out strings.Builder
	if code := execute(h.t.Context(), strings.Fields(command+h.flags), strings.NewReader(input), &out, &out); code != want {
		h.t.Fatalf("hexrd %s: exit code %d, want %d: %s", command, code, want, &out)
	}
	return out.String()
}

// says wants a command to succeed, and its output to match a pattern n times.
func (h keyHolder) says(command, input string, n int, pattern string) string {
	h.t.Helper()
	out := h.exits(0, command, input)
	if got := len(regexp.MustCompile(pattern).FindAllString(out, -1)); got != n {
		h.t.Errorf("hexrd %s: %d matches of %q, want %d: %s", command, got, pattern, n, out)
	}
	return out
}

// followWarnings runs the commands that warnings recommend, without further flags.
func followWarnings(t *testing.T, out string) (last string) {
	t.Helper()
	for _, advice := range regexp.MustCompile("(?:warning|more copies): .*`hexrd (.*)`").FindAllStringSubmatch(out, -1) {
		last = keyHolder{t: t}.exits(0, strings.ReplaceAll(advice[1], "'", ""), "")
	}
	return last
}

func TestFindALeakedKey(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	ann, op := newKeyHolder(t, c, "/hexr/provisioner/acme/ann"), newKeyHolder(t, c, "/hexr/operator/zoe")
	bot, writer, own := newKeyHolder(t, c, "/agent/acme/bot/main"), newKeyHolder(t, c, "/agent/acme/crew/writer"), newKeyHolder(t, c, "/agent/acme/own/main")
	own.says("put KEY --agent acme/own", "leaked", 0, "warning")
	ann.says("put KEY --tenant acme", "leaked", 0, "warning") // an agent's own put shadows nothing
	ann.says("put KEY --agent acme/other --agent acme/bot", "leaked", 1, `only the last --agent counts, so "acme/other" is ignored`)
	ann.says("put KEY2 --agent acme/bot --agent acme/bot", "other", 0, "warning")
	ann.says("put KEY --scope spiffe://hexr.cloud/agent/acme/crew/writer", "leaked", 0, "warning")

	ann.says("list --all-scopes", "", 5, "spiffe://")
	rows := c.Granted("list")
	if r := rows[len(rows)-1]; r.GetDetail() != "all scopes" || r.GetScope() != "spiffe://hexr.cloud/agent/acme/*" {
		t.Errorf("the audit has %v", r)
	}
	ann.says("list --all-scopes --agent acme/crew", "", 1, "spiffe://")
	op.says("list KEY2 --all-scopes --tenant acme", "", 1, "spiffe://")
	op.exits(1, "list --all-scopes", "")
	bot.exits(exit.Denied, "list --all-scopes", "")
	ann.exits(exit.Denied, "list --all-scopes --tenant beta", "")

	ann.says("delete KEY --tenant acme", "", 3, "was not deleted")
	ann.says("put KEY --tenant acme", "second", 2, "acme/(bot|crew/writer) has its own KEY .* shadows")
	bot.says("get KEY", "", 1, "^leaked$")
	ann.says("delete KEY --agent acme/bot", "", 1, "warning")
	followWarnings(t, ann.says("rotate KEY --tenant acme", "third", 1, `acme/bot has its own KEY \(deleted\)`))
	for _, agent := range []keyHolder{bot, writer, own} {
		agent.says("get KEY", "", 1, "^third$")
	}

	for i := range maxNamedCopies + 1 {
		ann.exits(0, fmt.Sprintf("put MANY --agent acme/a%02d", i), "leaked")
	}
	if rest := followWarnings(t, ann.says("put MANY --tenant acme", "new", maxNamedCopies, "shadows")); !strings.Contains(rest, "acme/a10/*") {
		t.Errorf("the last copy is not listed: %s", rest)
	}
}

func TestDeletingAnOverride(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	ann, writer := newKeyHolder(t, c, "/hexr/provisioner/acme/ann"), newKeyHolder(t, c, "/agent/acme/crew/writer")
	const role, agent, tenant = " --scope spiffe://hexr.cloud/agent/acme/crew/writer", " --agent acme/crew", " --tenant acme"
	ann.exits(0, "put KEY --broker openai"+role, "the-role's")
	ann.exits(0, "put KEY"+agent, "acme/crew")
	ann.exits(0, "put KEY"+tenant, "acme")
	for _, step := range []struct{ scope, sharer string }{{role, "acme/crew"}, {agent, "acme"}} {
		warning := ann.says("delete KEY"+step.scope, "", 1, "NOT_FOUND .* "+step.sharer+" shares")
		writer.exits(exit.NotFound, "get KEY", "")
		followWarnings(t, warning)
		writer.says("get KEY", "", 1, "^"+step.sharer+"$")
	}
	ann.says("delete KEY"+tenant, "", 0, "warning")
	ann.exits(0, "put KEY"+agent, "nothing to uncover")
	ann.says("delete KEY"+agent, "", 0, "warning")

	writer.exits(0, "put OWN", "shadows nothing")
	ann.exits(0, "put OWN"+tenant, "acme")
	ann.says("delete OWN"+agent, "", 0, "warning")
	writer.says("get OWN", "", 1, "^acme$")
}

func TestImportRefusesRotatedKeys(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	ann, file := newKeyHolder(t, c, "/hexr/provisioner/acme/ann"), filepath.Join(t.TempDir(), ".env")
	const leaked, fresh = "sk-proj-Zq81hTk2LmW9vXc4RbN7yPd3", "sk-proj-Hs52gJn8QwE6tYu1KoM4zVa9"
	if err := os.WriteFile(file, []byte("OPENAI_API_KEY="+leaked+"\nPORT=80\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for scope, flags := range map[string]string{" --agent acme/plain": " --hide=false", " --agent acme/hidden": " --hide -o json"} {
		again := "import " + file + flags + scope
		for range 3 {
			ann.exits(0, again, "")
		}
		ann.exits(0, "put PORT"+scope, "81")
		for _, change := range []string{"rotate", "put"} {
			ann.exits(0, change+" OPENAI_API_KEY"+scope, fresh)
			ann.exits(2, again+" --dry-run", "")
			ann.exits(2, again, "")
			ann.exits(0, again+" --replace", "")
			ann.exits(0, again, "")
		}
	}
	ann.exits(0, "put OPENAI_API_KEY --agent acme/plain", fresh)
	ann.exits(2, "import "+file+" --agent acme/plain", "")
	newKeyHolder(t, c, "/agent/acme/plain/main").says("get OPENAI_API_KEY", "", 1, fresh)
}
