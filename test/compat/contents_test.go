//go:build compat

package compat

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
)

// contents is all that callers can learn about what fill stored.
type contents struct {
	answers map[string]string // by question
	rows    [][]byte          // of the audit
}

// read lists metadata with the last release's command line, which ignores the fields that were added since.
func (c cluster) read(tenant string) contents {
	c.t.Helper()
	answers := map[string]string{}
	ask := func(id string, args ...string) string {
		out := c.run(lastRelease(c.t), id, append(args, "-o", "json")...)
		answers[id+": "+strings.Join(args, " ")] = out
		return out
	}
	ask(operator, "block", "list")
	ask(operator, "identity", "list")
	ask(auditor, "audit", "key")
	ask(provisioner(tenant), "request", "list", "--all")
	ask(provisioner(tenant), "list", "--deleted", "--agent", tenant+"/curious")
	readable := 0
	for _, id := range []string{agent(tenant, "bot/main"), agent(tenant, "other/worker")} {
		reader := c.client(id)
		for line := range strings.Lines(ask(id, "list", "--deleted")) {
			secret := decode[struct{ Path, Scope string }](c.t, line)
			for version := range uint64(17) { // 0 is the latest; also ask for those that are gone or were never written
				answer, found := c.get(reader, secret.Path, client.At{Scope: secret.Scope, Version: version})
				answers[fmt.Sprintf("%s: get %s %s %d", id, secret.Scope, secret.Path, version)] = answer
				if found && version > 0 {
					readable++
				}
			}
			ask(id, "versions", secret.Path, "--scope", secret.Scope)
		}
	}
	if readable != readableVersions {
		c.t.Errorf("%d versions are readable, want %d", readable, readableVersions)
	}
	for _, id := range []string{mapped(tenant), agent(tenant, "rogue/main")} {
		answers[id+": get shared"], _ = c.get(c.client(id), "shared", client.At{})
	}
	if releasedLevel(c.t) >= 1 {
		ask(operator, "oidc", "list")
		ask(app(tenant), "list")
		c.readLevel1(tenant, answers)
	}
	if releasedLevel(c.t) >= 2 {
		ask(worker(tenant), "list", "--deleted")
		for _, path := range []string{"led", "restored"} {
			ask(worker(tenant), "versions", path)
		}
		c.readLevel2(tenant, answers)
	}
	if releasedLevel(c.t) >= 3 {
		ask(provisioner(tenant), "list", "--all-scopes")
		ask(provisioner(tenant), "describe", "github", "--agent", tenant+"/limited")
		c.wantReadOnly(tenant)
	}
	c.readSettings(answers)
	return contents{answers, c.auditRows()}
}

// get describes a version, or why it was refused.
func (c cluster) get(reader *client.Client, path string, at client.At) (answer string, found bool) {
	c.t.Helper()
	s, err := reader.Get(c.t.Context(), path, at)
	if refusal, ok := errors.AsType[*client.Error](err); ok && !errors.Is(err, client.ErrUnavailable) {
		return fmt.Sprint(refusal.Code, " ", refusal.Reason), false
	}
	check(c.t, err)
	return fmt.Sprintf("version %d in %s, labels %v, created %s, SHA-256 %x", s.Version, s.Scope, s.Metadata, s.CreatedAt.UTC(), sha256.Sum256(s.Reveal())), true
}

// readSettings adds one answer for each setting and key, since a newer hexrd may have more of them.
func (c cluster) readSettings(answers map[string]string) {
	op := c.client(operator)
	settings, err := op.Settings(c.t.Context())
	check(c.t, err)
	raisedDefaults := map[string]string{"rate_burst=2000": "20000", "in_flight_max=256": "1024", "streams_max=16": "1024"}
	for name, value := range settings {
		if raised, ok := raisedDefaults[name+"="+value]; ok { // no test sets these values, so they are the defaults up to 0.5.0
			value = raised
		}
		answers["setting "+name] = value
	}
	keys, err := op.KeysStatus(c.t.Context())
	check(c.t, err)
	for _, k := range keys {
		answers[k.GetKind()+" key "+k.GetId()] = k.GetCreatedAt().AsTime().String()
	}
}

// compare checks that every answer is what it was, and that the audit has only grown.
func (c cluster) compare(tenant string, before contents) {
	c.t.Helper()
	now := c.read(tenant)
	for _, question := range slices.Sorted(maps.Keys(before.answers)) {
		if got, ok := now.answers[question]; !ok || got != before.answers[question] {
			c.t.Errorf("%s\nwas: %s\nnow: %s", question, before.answers[question], got)
		}
	}
	for i, row := range before.rows {
		if i >= len(now.rows) || !bytes.Equal(row, now.rows[i]) {
			c.t.Fatalf("audit row %d of %d is missing or has changed", i, len(before.rows))
		}
	}
	c.t.Logf("compared %d answers and %d audit rows", len(before.answers), len(before.rows))
}
