package system

import (
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRequestCommands: an agent asks, a provisioner answers, and no terminal obeys what the agent wrote.
func TestRequestCommands(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startSingleNode(t)
	s := newScript(t, c.Dir)
	const agent, provisioner, reason = "acme/bot", "/hexr/provisioner/acme/ann", "\x1b[2Jrefund \u202e4711"
	s.says(agent, exitNotFound, "hexrd request create crm/key --reason WHY", "get", "crm/key")
	id := func(path string) string {
		out := s.run(agent, 0, "request", "create", path, "--reason", reason).output()
		id, rest, _ := strings.Cut(strings.TrimPrefix(out, "request "), " ")
		if rest != "for "+path+" is open\n" {
			t.Fatalf("the request is not open: %s", out)
		}
		return id
	}
	first := id("crm/key")
	s.says(agent, exitNotFound, "is still open", "request", "create", "crm/key", "--reason", reason, "--wait", "1s")
	for _, output := range []string{"human", "json"} {
		list := s.run(provisioner, 0, "request", "list", "-o", output).output()
		if !strings.Contains(list, first) || !strings.Contains(list, `\u001b[2Jrefund \u202e4711`) || strings.ContainsAny(list, "\x1b\u202e") {
			t.Errorf("the provisioner sees %q", list)
		}
	}
	identity, err := c.Serve(t.Context(), provisioner)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = identity.Close() }()
	interruptQuestion(t, exec.CommandContext(t.Context(), binary(t), "request", "approve", first, "--addr", c.Addresses()[0], "--socket", identity.Address()))
	s.input("sk-1").run(provisioner, 0, "request", "approve", first, "--expires", "1d")
	var waiting sync.WaitGroup
	waiting.Go(func() {
		r := s.try(agent, binary(t), "request", "create", "crm/other", "--reason", reason, "--wait", "1m")
		if r.code != exitDenied || !strings.Contains(r.output(), "for crm/other is denied: use crm/key") {
			t.Errorf("who waits for the answer is told %d: %s", r.code, r.output())
		}
	})
	second := ""
	testcluster.Until(t, "the second request", func() bool {
		for line := range strings.Lines(s.run(provisioner, 0, "request", "list").output()) {
			if strings.Contains(line, "crm/other") {
				second, _, _ = strings.Cut(line, " ")
			}
		}
		return second != ""
	})
	s.run(provisioner, 0, "request", "deny", second, "--reason", "use crm/key")
	waiting.Wait()
	if got := s.run(agent, 0, "get", "crm/key").output(); got != "sk-1" {
		t.Errorf("the agent reads %q", got)
	}
	if list := s.run(agent, 0, "request", "list", "--all").output(); !strings.Contains(list, "approved") || !strings.Contains(list, "denied: use crm/key") {
		t.Errorf("the agent sees %q", list)
	}
	s.input("sk-2").says(provisioner, exitConflict, "is approved", "request", "approve", first)
	audit := s.run("/hexr/auditor/ben", 0, "audit", "query").output()
	for _, want := range []string{"request.create", "request.list", "approves request " + first + ", destroyed after 24h0m0s", "request " + second + ": use crm/key"} {
		if !strings.Contains(audit, want) {
			t.Errorf("no row of the audit says %q", want)
		}
	}
	if strings.Contains(audit, "\x1b") {
		t.Error("the audit sends an agent's escape sequence to the auditor's terminal")
	}
}
