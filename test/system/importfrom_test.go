package system

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func importJSON(flags ...string) []string {
	return append([]string{"import", "--from", "json", "-"}, flags...)
}

func TestImportFromChecksFirst(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	s, bot, ann := newScript(t, c.Dir), tenant+"/bot", "/hexr/provisioner/"+tenant+"/ann"
	s.input("sk-real-key").run(ann, 0, "put", "key", "--broker", "openai", "--agent", bot)
	s.input("old").run(ann, 0, "put", "shared", "--tenant", tenant)
	s.input("old").run(bot, 0, "put", "deleted")
	s.run(bot, 0, "delete", "deleted")
	export := s.input(fmt.Sprintf(`{"a": "hunter2", "b\u001b": "hunter2", "big": %q, "big2": %[1]q, "key": {"x": "hunter2"},
		"shared": "hunter2", "deleted": "hunter2"}`, strings.Repeat("hunter2", 10_000)))
	check := func(r result, wanted ...string) {
		t.Helper()
		for _, want := range wanted {
			if out := r.output(); !strings.Contains(out, want) || strings.Contains(out, "hunter2") || strings.Contains(out, "\x1b") {
				t.Errorf("want %q, no value and no escape in:\n%s", want, out)
			}
		}
	}
	check(export.run(ann, exitUsage, importJSON("--agent", bot, "--replace")...), `"big": the value is larger`, `"big2": `, `"key": `, "4 of 7")
	check(export.run(bot, exitUsage, importJSON()...), `"shared": a provisioner put it`, "4 of 7")
	check(export.run(bot, 0, importJSON("--skip-invalid", "--dry-run")...), "a: would be stored", "key: skipped: it exists")
	s.input(`{"a": "b"}`).run("/hexr/operator/olga", exitDenied, importJSON("--agent", bot, "--dry-run")...)
	s.input("sk-real-key").run(ann, 0, "put", "inherited", "--broker", "openai", "--tenant", tenant)
	check(s.input(`{"a": "hunter2", "inherited": "short"}`).run(ann, exitUsage, importJSON("--agent", bot)...), `"inherited": `, "1 of 2")
	s.run(bot, exitNotFound, "get", "a")

	check(export.run(bot, 0, importJSON("--skip-invalid")...), "1 stored, 6 skipped")
	s.says(bot, 0, "hunter2", "get", "a")
	s.run(bot, 0, "undelete", "deleted")
	check(s.input(`{"a": "new", "key": "sk-hunter2"}`).run(ann, 0, importJSON("--agent", bot, "--replace")...), "a: version 2", "hidden, bound to")
}

func TestImportFromResumes(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	const secrets = 500
	var members []string
	for i := range secrets {
		members = append(members, fmt.Sprintf(`"%0500d": "%[1]d"`, i)) // long names fill the pipe, so the first run can't finish
	}
	s, bot := newScript(t, c.Dir).input("{"+strings.Join(members, ",")+"}"), tenant+"/bot"
	first := s.command(t.Context(), bot, append([]string{binary(t)}, importJSON()...)...)
	out, err := first.StdoutPipe()
	if err != nil || first.Start() != nil || !bufio.NewScanner(out).Scan() {
		t.Fatal("the import did not start: ", err)
	}
	_ = out.Close() // SIGPIPE kills it
	if first.Wait() == nil {
		t.Fatal("the import was not interrupted")
	}
	s.says(bot, 0, "skipped: it exists", importJSON()...)
	once := 0
	for secret, err := range c.Client(bot).List(t.Context(), client.ListOptions{}) {
		if err == nil && secret.GetVersion() == 1 {
			once++
		}
	}
	if once != secrets {
		t.Errorf("%d of %d secrets were stored exactly once", once, secrets)
	}
}

func TestImportFromMapsNames(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	s, bot := newScript(t, c.Dir), tenant+"/bot"
	s.input(`{"a b": "1", "a_b": "2"}`).says(bot, exitUsage, "several secrets would get this path", importJSON("--map-names")...)
	s.run(bot, exitNotFound, "get", "a_b")
	export := s.input(`{"/prod/db/pw": "one", "My App": "two", "ConnectionStrings:Default": "three", "../x": "four"}`)
	export.says(bot, exitUsage, "With --map-names it becomes prod/db/pw", importJSON()...)
	export.says(bot, 0, `My_App: mapped from "My App"`, importJSON("--map-names")...)
	for path, value := range map[string]string{"prod/db/pw": "one", "My_App": "two", "ConnectionStrings/Default": "three", "_/x": "four"} {
		s.says(bot, 0, value, "get", path)
	}
}
