//go:build compat

package compat

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

// TestLevel4WaitsForTheOperator asks a mixed cluster for the features of level 4, before and after the level is raised.
func TestLevel4WaitsForTheOperator(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 2)
	upgraded, old := nodes[0], nodes[1]
	c.fill("acme")
	upgraded.restart(current(t))
	refusal := func(n *node, command string) string {
		t.Helper()
		_, err := clusterOf(n).try(current(t), operator, strings.Fields(command)...)
		if err == nil {
			t.Fatalf("%s accepts %s", n.id, command)
		}
		return err.Error()
	}
	const (
		addBob   = "user add bob@acme.example --agent acme/bot"
		copyKey  = "copy many/versions --agent acme/bot --to-agent acme/new"
		bobsRule = "identity add /oidc/acme-people/email/bob_40acme.example/agent/acme/bot/main --tenant acme --agent bot --process main"
	)
	for _, leader := range nodes {
		c.lead(leader)
		for _, n := range nodes {
			for command, want := range map[string]string{
				addBob: "hexrd upgrade finish", copyKey: "hexrd upgrade finish", bobsRule: "a person can only be an operator, an auditor or a provisioner",
			} {
				if got := refusal(n, command); !strings.Contains(got, want) {
					t.Errorf("%s leads, and %s does not say %q: %s", leader.id, n.id, want, got)
				}
			}
		}
	}
	if got := refusal(upgraded, "upgrade finish"); !strings.Contains(got, "upgrade "+old.id) {
		t.Error(got)
	}
	c.auditRows()

	t.Log("at level 4, the features work on what the release has stored")
	old.restart(current(t))
	c.finishUpgrade()
	c.awaitLevel(4)
	for _, command := range []string{addBob, copyKey} {
		c.run(current(t), operator, strings.Fields(command)...)
	}
	original, err := c.client(agent("acme", "bot/main")).Get(t.Context(), "many/versions")
	check(t, err)
	if copied, err := c.client(agent("acme", "new/main")).Get(t.Context(), "many/versions"); err != nil || copied.Text() != original.Text() {
		t.Errorf("the copy differs from its original: %v", err)
	}
	c.deleteOneVersion(agent("acme", "bot/main"), "many/versions", original.Version)

	t.Log("the release's command line sees no roles, so it may not claim to have removed Bob")
	c.run(current(t), operator, "user", "add", "bob@acme.example", "--provisioner", "acme")
	if _, err := c.try(released(t), operator, "user", "remove", "bob@acme.example"); err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("the removal: %v", err)
	}
	c.run(current(t), operator, "user", "remove", "bob@acme.example")

	t.Log("the release still verifies the audit log, but refuses the directory and leaves it usable")
	c.useCommands(released(t), "at-level-4")
	old.Stop()
	old.launch(released(t))
	old.await("the release to exit", func() bool { return !old.Running() })
	if old.Err() == nil || strings.Contains(old.output(), "node runs") {
		t.Errorf("the release ran at level 4 (%v):\n%s", old.Err(), old.output())
	}
	old.start(current(t))
	c.auditRows()
}

// deleteOneVersion deletes a secret's current version through Vault's API, and checks that the one before it stays readable.
func (c cluster) deleteOneVersion(id, path string, current uint64) {
	t, reader := c.t, c.client(id)
	c.vault("", c.vaultToken(id), http.MethodDelete, "secret/data/"+path, "")
	if _, err := reader.Get(t.Context(), path); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the deleted version: %v", err)
	}
	c.succeeds()(reader.Get(t.Context(), path, client.At{Version: current - 1}))
}
