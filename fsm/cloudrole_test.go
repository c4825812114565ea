package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

const signing = fsmpb.Key_KIND_SIGNING

// awsRole is a role whose tokens are for that audience.
func awsRole(audience string) *fsmpb.CloudRole {
	return &fsmpb.CloudRole{Provider: "aws", Audience: audience, Settings: map[string]string{"role_arn": "arn:aws:iam::1:role/r"}}
}

func putRole(path, scope string, role *fsmpb.CloudRole) *fsmpb.Access {
	a := put(path, scope, "")
	a.GetPut().Role = role
	return a
}

func issue(path, scope string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_IssueToken{IssueToken: &fsmpb.IssueToken{Path: path, Scope: scope}}}
}

// issuing is a cluster that can sign tokens.
func issuing(t *testing.T) bench {
	t.Helper()
	b := keyCluster(t)
	b.Set("issuer", "https://tokens.example.com")
	b.newSigningKey(1)
	b.One(nodeID, activate(signing, 1), ok)
	return b
}

func (b bench) newSigningKey(id uint32) {
	b.T.Helper()
	b.One(operID, keyAdd(signing, id), ok)
	b.One(nodeID, keyDurable(signing, id, printA), ok)
	b.One(nodeNamed("n2"), keyDurable(signing, id, printA), ok)
}

// TestAgentsNeverMakeRoles draws what provisioners and agents do to a path in all scopes that an agent
// reads. No step of an agent gives it a token that it had not got before, or one for another role.
func TestAgentsNeverMakeRoles(t *testing.T) {
	b := issuing(t)
	scopes := []string{researScope, agentScope, tenantScope}
	run := 0
	rapid.Check(t, func(rt *rapid.T) {
		run++
		path := fmt.Sprint("k", run)
		tokens := func() (roles []string) {
			asks := []*fsmpb.Access{b.Access(researID, issue(path, ""))}
			for _, scope := range scopes {
				asks = append(asks, b.Access(researID, issue(path, scope)))
			}
			for _, r := range b.Do(asks...) {
				roles = append(roles, r.GetTokenGrant().GetRole().GetAudience())
			}
			return roles
		}
		generations := map[string]uint64{}
		for i := range rapid.IntRange(1, 25).Draw(rt, "steps") {
			who := rapid.SampledFrom([]string{provID, researID}).Draw(rt, "who")
			scope := rapid.SampledFrom(scopes).Draw(rt, "scope")
			lease := generations[who+scope]
			step := rapid.SampledFrom([]string{"role", "put", "begin", "stage", "commit", "abort", "delete", "undelete", "destroy"}).Draw(rt, "step")
			a := map[string]*fsmpb.Access{
				"role": putRole(path, scope, awsRole(fmt.Sprint("role-", i))), "put": put(path, scope, "value"),
				"begin": begin(path, scope, time.Nanosecond), "stage": stage(path, scope, lease, "next"),
				"commit": commit(path, scope, lease, rapid.Uint64Range(1, 8).Draw(rt, "version")), "abort": abort(path, scope, lease),
				"delete": del(path, scope), "undelete": undel(path, scope), "destroy": destroy(path, scope, rapid.Uint64Range(0, 8).Draw(rt, "destroyed")),
			}[step]
			before := tokens()
			r := b.Do(b.Access(who, a))[0]
			if step == "begin" && r.GetOutcome() == ok {
				generations[who+scope] = r.GetRotation().GetGeneration()
			}
			if after := tokens(); who != provID && !slices.Equal(before, after) {
				rt.Fatalf("an agent's %s in %s changed what it gets tokens for from %q to %q", step, scope, before, after)
			}
		}
	})
}

// TestRoleIsOfItsVersion: a role has no value to read, and what comes after it says anew what it is.
func TestRoleIsOfItsVersion(t *testing.T) {
	b := issuing(t)
	const role, noRole, noIssuer = fsmpb.Outcome_OUTCOME_CLOUD_ROLE, fsmpb.Outcome_OUTCOME_NO_CLOUD_ROLE, fsmpb.Outcome_OUTCOME_NO_ISSUER
	b.One(provID, putRole("k", agentScope, awsRole("a")), ok)
	b.One(mainID, get("k", "", 0), role)
	b.One(mainID, issue("k", ""), ok)
	b.One(otherID, issue("k", ""), none)
	b.One(otherID, issue("k", agentScope), no)
	b.One(provID, put("k", agentScope, "value"), ok)
	b.One(mainID, issue("k", ""), noRole)
	b.reads(mainID, 0, "value")
	b.One(mainID, get("k", "", 1), role)
	b.One(provID, bind("k", agentScope, "key", bound("api.openai.com", "")), ok)
	b.One(provID, putRole("k", agentScope, awsRole("a")), ok) // in place of a key that only brokers use
	b.One(mainID, issue("k", ""), brokered)
	b.One(mainID, use("k", "api.openai.com", "/"), unbound)

	b.One(provID, putRole("other", agentScope, awsRole("a")), ok)
	b.Set("issuer", "")
	b.One(mainID, issue("other", ""), noIssuer)
}

// TestPutOfARoleSaysWhetherItIsBrokered: a role that replaces a brokered key inherits the key's binding, and auditors see that.
func TestPutOfARoleSaysWhetherItIsBrokered(t *testing.T) {
	b := issuing(t)
	b.One(provID, putRole("k", agentScope, awsRole("a")), ok)
	b.wantRow(audit.OpPut, "role of aws for a")
	b.One(provID, bind("k", agentScope, "key", bound("api.openai.com", "")), ok)
	b.One(provID, putRole("k", agentScope, awsRole("a")), ok)
	b.wantRow(audit.OpPut, "role of aws for a, brokered")
}

// TestBrokersUseRoles: what a service gives for a token goes to that service alone, and where a role replaced
// a brokered key it stays within the key's binding.
func TestBrokersUseRoles(t *testing.T) {
	b := issuing(t)
	openAI := &fsmpb.CloudRole{Provider: "openai", Settings: map[string]string{"identity_provider_id": "i", "service_account_id": "s"}}
	openAI = binding.CompleteRole(openAI)
	b.One(provID, putRole("role", agentScope, openAI), ok)
	b.One(provID, bind("key", agentScope, "sk-1234", bound("api.openai.com", "/v1/responses")), ok)
	b.One(provID, putRole("key", agentScope, openAI), ok)
	b.One(provID, putRole("aws", agentScope, awsRole("a")), ok)
	for _, c := range []struct {
		path, host, url string
		want            fsmpb.Outcome
	}{
		{"role", "api.openai.com", "/v1/files", ok},
		{"role", "api.openai.com", "/v2", unbound},
		{"role", "auth.openai.com", "/v1/files", unbound},
		{"role", "evil.example", "/v1/files", unbound},
		{"key", "api.openai.com", "/v1/responses/1", ok},
		{"key", "api.openai.com", "/v1/files", unbound},
		{"aws", "sts.amazonaws.com", "/v1", unbound},
	} {
		r := b.Do(b.Access(mainID, use(c.path, c.host, c.url)))[0]
		if r.GetOutcome() != c.want || c.want == ok && (r.GetTokenGrant().GetKeyId() != 1 || r.GetTokenGrant().GetTarget().GetHost() != c.host) {
			t.Errorf("%s for %s%s: %v", c.path, c.host, c.url, r)
		}
	}
	b.One(mainID, use("key", "api.openai.com", "/v1/responses/1"), ok)
	if detail := b.Machine.(*fsmtest.Model).Last.Detail; !strings.Contains(detail, ":443/v1/responses") || strings.Contains(detail, "/responses/1") {
		t.Errorf("the row doesn't show the binding's prefix: %q", detail)
	}
}

// TestSigningKeysTakeTurns: a new key signs a day after its activation, and the old one is published for
// another day. If it leaked, it neither signs nor is published from then on.
func TestSigningKeysTakeTurns(t *testing.T) {
	b := issuing(t)
	b.One(provID, putRole("k", agentScope, awsRole("a")), ok)
	now := func(what string, signs uint32, published ...uint32) {
		t.Helper()
		if got := b.One(mainID, issue("k", ""), ok).GetTokenGrant().GetKeyId(); got != signs {
			t.Errorf("%s: key %d signs, want %d", what, got, signs)
		}
		var known []uint32
		for _, k := range b.State().Keys.GetKeys() {
			if b.State().Published(k) {
				known = append(known, k.GetId())
			}
		}
		if !slices.Equal(known, published) {
			t.Errorf("%s: keys %d are published, want %d", what, known, published)
		}
	}
	later := func(d time.Duration) { b.Now += int64(d) }
	activation := func(id uint32, leaked bool) *fsmpb.Access {
		a := activate(signing, id)
		a.GetKeyActivate().Now = leaked
		return a
	}
	now("at first", 1, 1)
	b.One(operID, activation(1, false), clash) // it signs already
	b.newSigningKey(2)
	b.One(nodeID, activation(2, false), no) // no node knows what is published
	later(48 * time.Hour)
	now("while it is pending", 1, 1, 2)
	b.One(operID, activation(2, false), ok)
	later(23 * time.Hour)
	now("within the first day", 1, 1, 2)
	later(time.Hour)
	now("within the second day", 2, 1, 2)
	later(24 * time.Hour)
	now("after it", 2, 2)

	b.newSigningKey(3)
	b.One(operID, activation(3, false), ok)
	b.newSigningKey(4)
	b.One(operID, activation(4, true), ok)
	now("after a leak", 4, 4)
	later(24 * time.Hour) // when key 3 was to sign
	now("a day later", 4, 4)
}

// TestTokenSaysWhoAndWhat: its times are the entry's, whichever node signs it.
func TestTokenSaysWhoAndWhat(t *testing.T) {
	b := issuing(t)
	b.One(provID, putRole("k", agentScope, binding.CompleteRole(awsRole(""))), ok)
	r := b.One(mainID, issue("k", ""), ok)
	caller, err := b.State().Caller(mainID)
	if err != nil {
		t.Fatal(err)
	}
	at := time.Unix(0, b.State().Time)
	got, want := fsm.TokenFor(r, caller.TrustDomain), seal.Token{
		Issuer: "https://tokens.example.com", Subject: mainID, Audience: "arn:aws:iam::1:role/r", IssuedAt: at, ExpiresAt: at.Add(15 * time.Minute),
		Claims: map[string]any{
			"tenant": "acme", "agent": caller.Agent, "process": "main", "role": "k", "audit_row": b.State().Size - 1,
			"https://aws.amazon.com/session_duration": 1200,
		},
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the token says %v, want %v", got, want)
	}
	if !proto.Equal(r.GetTokenGrant().GetRole(), binding.CompleteRole(awsRole(""))) {
		t.Errorf("it is for %v", r.GetTokenGrant().GetRole())
	}
}

// TestRoleIsNotRotated: a role takes the place of a key that had a schedule, and a rotator at work. A role has no value,
// so a rotation would only take it away.
func TestRoleIsNotRotated(t *testing.T) {
	b := issuing(t)
	key := put("k", agentScope, "v")
	key.GetPut().Rotation = new(int64(time.Hour))
	b.One(provID, key, ok)
	b.One(provID, begin("k", agentScope, time.Minute), ok)
	b.One(provID, putRole("k", agentScope, awsRole("a")), ok)
	b.One(provID, stage("k", agentScope, 1, "next"), fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	b.One(provID, schedule("k", agentScope, time.Hour), fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	b.Now += 2 * int64(time.Hour)
	b.One(provID, begin("k", agentScope, time.Minute), fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	b.One(nodeID, sweep(), ok)
	if b.State().Overdue != 0 {
		t.Error("the role is overdue")
	}
	b.One(mainID, issue("k", ""), ok)
}
