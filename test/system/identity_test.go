package system

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestPodReadsItsSecret follows a process with the ID that SPIRE gives a pod. It is refused and told which rule would
// admit it, and an operator sees the refusal. With the rule it reads its secret through each node, and another tenant's
// pod does not. Removing the rule ends its open watch.
func TestPodReadsItsSecret(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t)
	s := newScript(t, c.Dir)
	const (
		op, pod, stranger = "/hexr/operator/ann", "/ns/acme/sa/researcher", "/ns/evil/sa/researcher"
		id, rule          = "spiffe://hexr.cloud" + pod, "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}"
	)
	says := func(want, got string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("it says %q, want %q", got, want)
		}
	}
	s.input("v").run("acme/researcher", 0, "put", "api-keys/openai")

	refused := s.run(pod, exitDenied, "get", "api-keys/openai").stderr
	says(id, refused)
	says("hexrd identity add '"+rule+"'", refused)
	testcluster.Until(t, "the operator to see who was refused", func() bool {
		out := s.run(op, 0, "identity", "refused").stdout
		return strings.Contains(out, id)
	})
	out := s.run(op, 0, "identity", "test", id).stdout
	says("not mapped: ", out)

	s.run(op, 0, "identity", "add", rule)
	out = s.run(op, 0, "identity", "test", id).stdout
	says("agent acme/researcher, role main, by rule 1\n", out)
	out = s.run(op, 0, "identity", "list").stdout
	says("agent {tenant}/{agent}, role main", out)
	s.run(op, exitUsage, "identity", "add", "spiffe://hexr.cloud/people/ben", "--auditor", "/ben")
	s.run(op, 0, "identity", "add", "spiffe://hexr.cloud/people/ben", "--auditor", "ben")
	says("auditor ben of all tenants", s.run(op, 0, "identity", "list").stdout)
	if out = s.run(op, 0, "identity", "refused").stdout; strings.Contains(out, id) {
		t.Errorf("it is known, and yet among the refused: %s", out)
	}
	for _, addr := range c.Addresses() {
		if out := s.run(pod, 0, "get", "api-keys/openai", "--addr", addr).stdout; out != "v" {
			t.Errorf("through %s it reads %q", addr, out)
		}
		s.run(stranger, exitNotFound, "get", "api-keys/openai", "--addr", addr)
		s.run(stranger, exitDenied, "get", "api-keys/openai", "--addr", addr, "--scope", "spiffe://hexr.cloud/agent/acme/researcher/*")
	}
	out = s.run("/hexr/auditor/ben", 0, "audit", "query", "--caller", id, "--operation", "get").stdout
	says(id+" as spiffe://hexr.cloud/agent/acme/researcher/main", out)

	watch := s.command(t.Context(), pod, binary(t), "watch", "--bookmarks")
	shown, errs := &testcluster.Buffer{}, &bytes.Buffer{}
	watch.Stdout, watch.Stderr = shown, errs
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the watch to begin", func() bool { return strings.Contains(shown.String(), "bookmark") })
	s.run(op, 0, "identity", "remove", rule)
	removed := time.Now()
	_ = watch.Wait()
	t.Logf("the watch ended %s after its rule was removed", time.Since(removed).Round(time.Millisecond))
	if code := watch.ProcessState.ExitCode(); code != exitDenied {
		t.Errorf("the watch: exit code %d: %s", code, errs)
	}
	s.run(pod, exitDenied, "get", "api-keys/openai")
}
