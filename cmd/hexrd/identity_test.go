package main

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestPodReadsItsSecret follows a process with the ID that SPIRE gives a pod. It is refused and told which rule would
// admit it, and an operator sees the refusal. With the rule it reads its secret through each node, and another tenant's
// pod does not. Removing the rule ends its open watch.
func TestPodReadsItsSecret(t *testing.T) {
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
	says("nobody: ", out)

	s.run(op, 0, "identity", "add", rule)
	out = s.run(op, 0, "identity", "test", id).stdout
	says("agent acme/researcher, process main, by rule 1\n", out)
	out = s.run(op, 0, "identity", "list").stdout
	says("agent {tenant}/{agent}, process main", out)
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

// TestScopesOfForeignCallers: --tenant and --agent name scopes of the cluster's trust domain, also for a caller of another one.
func TestScopesOfForeignCallers(t *testing.T) {
	c, partner := testcluster.Start(t, 1), testcluster.NewAuthorityOf(t, testcluster.Partner)
	c.Federate(partner.CA)
	partner.Federate(c.CA)
	rule := &hexrv1.IdentityRule{Id: "spiffe://partner.example/ns/{agent}/sa/*", Class: "agent", Tenant: "partner"}
	if _, err := c.Operator.AddIdentity(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	t.Setenv(client.TrustDomainEnv, testcluster.Domain.Name())
	socket := partner.Socket("/ns/crawler/sa/default", time.Hour)
	list := func(scope ...string) int {
		args := append([]string{"list", "--addr", c.Addr(), "--socket", socket}, scope...)
		return run(t.Context(), args, nil, io.Discard, t.Output())
	}
	testcluster.Until(t, "the node to have the partner's bundle", func() bool { return list() == 0 })
	if list("--tenant", "partner") != 0 || list("--agent", "partner/crawler") != 0 {
		t.Error("it can't list its own scopes")
	}
}
