package fsm_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestUseIsForItsTargets: the log releases a value for the requests that its binding allows, and refuses
// those that a server could understand otherwise.
func TestUseIsForItsTargets(t *testing.T) {
	t.Run("level 0", func(t *testing.T) { useIsForItsTargets(t, 0) })
	t.Run("level 1", func(t *testing.T) { useIsForItsTargets(t, 1) })
}

func useIsForItsTargets(t *testing.T, level uint32) {
	b, encodedDot := newCluster(t), -1
	if level > 0 {
		b.All(ok, b.Access(operID, raise(level, 1)))
		encodedDot = 0
	}
	binding := &fsmpb.Binding{Service: "own", Targets: []*fsmpb.Target{
		{Host: "api.own.io", Prefix: "/v1", Place: fsmpb.Target_PLACE_BEARER},
		{Host: "api.own.io", Port: 8443, Methods: []string{"GET", "HEAD"}, Place: fsmpb.Target_PLACE_HEADER, Name: "X-Key"},
		{Host: "api.own.io", Prefix: "/v1/admin", Place: fsmpb.Target_PLACE_QUERY, Name: "key"},
	}}
	b.One(provID, bind("k", agentScope, "key", binding), ok)
	for _, c := range []struct {
		method, host string
		port         uint32
		path         string
		target       int // that decides; -1: none
	}{
		{"POST", "api.own.io", 443, "/v1", 0},
		{"POST", "api.own.io", 443, "/v1/", 0},
		{"DELETE", "api.own.io", 443, "/v1/files/a%2Fb%20c", 0},
		{"GET", "api.own.io", 443, "/v1/admin", 0}, // the first that fits
		{"GET", "api.own.io", 8443, "/any/../path", 1},
		{"POST", "api.own.io", 8443, "/v1", -1},

		{"POST", "evil.example", 443, "/v1", -1},
		{"POST", "api.own.io.evil.example", 443, "/v1", -1},
		{"POST", "evil.api.own.io", 443, "/v1", -1},
		{"POST", "api.own.io.", 443, "/v1", -1},
		{"POST", "127.0.0.1", 443, "/v1", -1},
		{"POST", "[::1]", 443, "/v1", -1},
		{"POST", "api.own.io", 80, "/v1", -1},
		{"TRACE", "api.own.io", 443, "/v1", -1},
		{"CONNECT", "api.own.io", 443, "/v1", -1},

		{"POST", "api.own.io", 443, "/", -1},
		{"POST", "api.own.io", 443, "/v10", -1},
		{"POST", "api.own.io", 443, "/V1/x", -1},
		{"POST", "api.own.io", 443, "//v1/x", -1},
		{"POST", "api.own.io", 443, "/v1%2Fx", -1},
		{"POST", "api.own.io", 443, "/v1//x", -1},
		{"POST", "api.own.io", 443, "/v1/../x", -1},
		{"POST", "api.own.io", 443, "/v1/..", -1},
		{"POST", "api.own.io", 443, "/v1/src%2Fmain%2Epy/raw", encodedDot},
		{"POST", "api.own.io", 443, "/v1/%2egitignore", encodedDot},
		{"POST", "api.own.io", 443, "/v1/%2E", -1},
		{"POST", "api.own.io", 443, "/v1/a%2F%2E%2E%2Fx", -1},
		{"POST", "api.own.io", 443, "/v1/%2E%2E%20/x", -1},
		{"POST", "api.own.io", 443, "/v1/%2E%2E%3Fx", -1},
		{"POST", "api.own.io", 443, "/v1/main%252Epy", -1},
		{"POST", "api.own.io", 443, "/v1/.%2E/x", -1},
		{"POST", "api.own.io", 443, "/v1/%2e%2e/x", -1},
		{"POST", "api.own.io", 443, "/v1/%252e%252e/x", -1},
		{"POST", "api.own.io", 443, "/v1/..%2Fx", -1},
		{"POST", "api.own.io", 443, "/v1/..;/x", -1},
		{"POST", "api.own.io", 443, `/v1/..\x`, -1},
		{"POST", "api.own.io", 443, "/v1/%5c..%5cx", -1},
		{"POST", "api.own.io", 443, "/v1/..%3fx", -1},
		{"POST", "api.own.io", 443, "/v1/..%23", -1},
		{"POST", "api.own.io", 443, "/v1/..%EF%BC%9Fx", -1},
		{"POST", "api.own.io", 443, "/v1/%00", -1},
		{"POST", "api.own.io", 443, "/v1/%ff", -1},
		{"POST", "api.own.io", 443, "/v1/%zz", -1},
	} {
		a := use("k", c.host, c.path)
		a.GetUse().Method, a.GetUse().Port = c.method, c.port
		if err := b.State().Validate(b.Access(mainID, a)); err != nil {
			t.Errorf("%s %s:%d%s is not a request: %v", c.method, c.host, c.port, c.path, err)
			continue
		}
		r := b.Do(b.Access(mainID, a))[0]
		if c.target < 0 {
			var want *fsmpb.Secret
			if level > 0 {
				want = &fsmpb.Secret{Binding: binding}
			}
			if r.GetOutcome() != unbound || !proto.Equal(r.GetSecret(), want) {
				t.Errorf("%s %s:%d%s: %v", c.method, c.host, c.port, c.path, r)
			}
			continue
		}
		if r.GetOutcome() != ok || r.GetSecret().GetBinding().GetTargets()[0].GetPlace() != binding.GetTargets()[c.target].GetPlace() {
			t.Errorf("%s %s:%d%s: %v, want target %d", c.method, c.host, c.port, c.path, r, c.target)
		}
	}
}

// TestWhoUses: a use needs an agent that may read the secret and a broker of its tenant, neither of them
// blocked. A broker reads nothing in its own name.
func TestWhoUses(t *testing.T) {
	b := newCluster(t)
	openAI := bound("api.openai.com", "/v1")
	b.One(provID, bind("agents", agentScope, "key", openAI), ok)
	b.One(provID, bind("tenants", tenantScope, "key", openAI), ok)
	b.One(provID, bind("researchers", researScope, "key", openAI), ok)
	b.One(provID, put("plain", agentScope, "value"), ok)
	through := func(broker, path string) *fsmpb.Access {
		a := use(path, "api.openai.com", "/v1/responses")
		a.GetUse().Broker = broker
		return a
	}
	const second = "spiffe://hexr.cloud/ns/acme/sa/broker"
	for _, c := range []struct {
		name, caller, broker, path string
		want                       fsmpb.Outcome
	}{
		{"the agent's", mainID, brokerID, "agents", ok},
		{"its tenant's", otherID, brokerID, "tenants", ok},
		{"its process's", researID, brokerID, "researchers", ok},
		{"another process's", writerID, brokerID, "researchers", no},
		{"another agent's", otherID, brokerID, "agents", none},
		{"nothing", mainID, brokerID, "nothing", none},
		{"a plain secret", mainID, brokerID, "plain", unbound},
		{"another tenant's agent", foreign, brokerID, "agents", no},
		{"another tenant's broker", mainID, "spiffe://hexr.cloud/hexr/broker/evil/b1", "agents", no},
		{"an agent as the broker", mainID, writerID, "agents", no},
		{"a broker of no rule", mainID, second, "agents", no},
		{"a provisioner", provID, brokerID, "agents", no},
		{"the broker itself", brokerID, brokerID, "agents", no},
	} {
		t.Run(c.name, func(t *testing.T) {
			b.T = t
			b.One(c.caller, through(c.broker, c.path), c.want)
		})
	}
	b.T = t
	b.One(brokerID, get("plain", "", 0), no)
	b.One(brokerID, get("plain", agentScope, 0), no)
	if a := b.Access(mainID, through(brokerID, "agents")); b.State().Validate(a) != nil {
		t.Error("a use is no valid access")
	} else if a.Svid, a.TokenDigest = fsmpb.SVIDKind_SVID_KIND_X509, nil; b.State().Validate(a) == nil {
		t.Error("a use without the agent's token is a valid access")
	}

	b.One(operID, identityAdd(&fsmpb.IdentityRule{Id: second, Class: "broker", Tenant: "acme", Name: "b2"}), ok)
	b.One(mainID, through(second, "agents"), ok)
	for _, subject := range []string{second, "spiffe://hexr.cloud/hexr/broker/acme/b2", mainID, "agent/acme"} {
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: subject}}}, ok)
		b.One(mainID, through(second, "agents"), blocked)
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Unblock{Unblock: &fsmpb.Unblock{Subject: subject}}}, ok)
	}
	b.One(mainID, through(second, "agents"), ok)
}

// TestOnlyProvisionersBind: an agent neither sets a binding nor changes a secret that has one, and a value
// that no header can hold is refused for every such secret.
func TestOnlyProvisionersBind(t *testing.T) {
	b := newCluster(t)
	openAI := bound("api.openai.com", "/v1")
	b.One(mainID, bind("k", agentScope, "key", openAI), no)
	b.One(mainID, bind("k", agentScope, "key", &fsmpb.Binding{}), no)
	b.One(operID, bind("k", agentScope, "key", openAI), no)
	b.One(mainID, put("k", agentScope, "agent's"), ok)
	b.One(provID, bind("k", agentScope, "key", openAI), ok)
	b.One(mainID, put("k", agentScope, "agent's"), no)
	b.One(mainID, del("k", agentScope), no)
	b.One(mainID, destroy("k", agentScope, 2), no)
	b.One(mainID, begin("k", agentScope, time.Hour), no)

	unsendable := put("k", agentScope, "two\nlines")
	unsendable.GetPut().Unsendable = true
	b.One(provID, unsendable, wrong)
	b.One(provID, begin("k", agentScope, time.Hour), ok)
	staged := stage("k", agentScope, 1, "two\nlines")
	staged.GetRotateStage().Unsendable = true
	b.One(provID, staged, wrong)
	unsendable = bind("k", agentScope, "two\nlines", &fsmpb.Binding{})
	unsendable.GetPut().Unsendable = true
	b.One(provID, unsendable, ok) // it is a plain value
	b.reads(mainID, 0, "two\nlines")
}

// TestTargetsFitTheRow: the row of a put names all targets, so the log takes no binding whose addresses have no room there.
func TestTargetsFitTheRow(t *testing.T) {
	b := newCluster(t)
	long := bound("a.example", "/"+strings.Repeat("x", 600))
	b.One(provID, bind("k", agentScope, "key", long), ok)
	long.Targets = append(long.Targets, long.GetTargets()...)
	if b.State().Validate(b.Access(provID, bind("k", agentScope, "key", long))) == nil {
		t.Error("a put whose row would be too long is a valid access")
	}
}

// boundVersion is what the model knows of a version.
type boundVersion struct {
	value    string
	host     string // that its put named; empty: it is plain
	brokered bool   // it, or a version after it, was for brokers
}

// TestNoWayToABrokeredValue draws what provisioners and agents do to a secret. Whatever that is, no get
// returns a value that brokers use, or used, and a use sends a value only to the host that was named when it
// was put.
func TestNoWayToABrokeredValue(t *testing.T) {
	b := newCluster(t)
	run := 0
	rapid.Check(t, func(rt *rapid.T) {
		run++
		path, host := fmt.Sprint("k", run), "" // of the current version
		versions := map[uint64]*boundVersion{}
		brought := func(r *fsmpb.Result, version uint64, value string) {
			if r.GetOutcome() != ok {
				return
			}
			versions[version] = &boundVersion{value: value, host: host}
			for _, v := range versions {
				v.brokered = v.brokered || host != ""
			}
		}
		generation, staged := uint64(0), uint64(0)
		destroyed := false // as a whole: the next put makes a new secret
		for i := range rapid.IntRange(1, 30).Draw(rt, "steps") {
			who := rapid.SampledFrom([]string{provID, provID, provID, mainID}).Draw(rt, "who")
			value := fmt.Sprint("value ", i)
			do := func(a *fsmpb.Access) *fsmpb.Result { return b.Do(b.Access(who, a))[0] }
			switch step := rapid.SampledFrom([]string{"put", "bind", "unbind", "begin", "stage", "stage", "commit", "abort", "destroy", "delete", "undelete"}).Draw(rt, "step"); step {
			case "put", "bind", "unbind":
				a, before := put(path, agentScope, value), host
				if step == "bind" {
					host = rapid.SampledFrom([]string{"a.example", "b.example"}).Draw(rt, "host")
					a.GetPut().Binding = bound(host, "")
				} else if step == "unbind" || destroyed {
					host = ""
				}
				if step == "unbind" {
					a.GetPut().Binding = &fsmpb.Binding{}
				}
				r := do(a)
				if brought(r, r.GetWritten().GetVersion(), value); r.GetOutcome() != ok {
					host = before
				} else {
					destroyed = false
				}
			case "begin":
				if r := do(begin(path, agentScope, time.Nanosecond)); r.GetOutcome() == ok {
					generation, staged = r.GetRotation().GetGeneration(), r.GetRotation().GetPending()
				}
			case "stage":
				r := do(stage(path, agentScope, generation, value))
				if brought(r, r.GetRotation().GetPending(), value); r.GetOutcome() == ok {
					staged = r.GetRotation().GetPending()
				}
			case "commit":
				do(commit(path, agentScope, generation, max(staged, 1)))
			case "abort":
				do(abort(path, agentScope, generation))
			case "destroy":
				version := rapid.Uint64Range(0, uint64(len(versions))).Draw(rt, "version")
				destroyed = do(destroy(path, agentScope, version)).GetOutcome() == ok && version == 0 || destroyed
			case "delete":
				do(del(path, agentScope))
			case "undelete":
				do(undel(path, agentScope))
			}
			checkReads(rt, b, path, versions)
		}
	})
}

// TestBindingOutlivesItsVersions: a key that is renewed after it expired is still for brokers, whatever the agent
// tried in between.
func TestBindingOutlivesItsVersions(t *testing.T) {
	b := newCluster(t)
	key := bind("k", agentScope, "first", bound("a.example", ""))
	key.GetPut().Ttl = int64(time.Hour)
	b.One(provID, key, ok)
	b.Now += 2 * int64(time.Hour)
	b.One(nodeID, sweep(), ok)
	b.One(mainID, put("k", agentScope, "its own"), no)
	b.One(provID, put("k", agentScope, "second"), ok)
	b.One(mainID, get("k", "", 0), fsmpb.Outcome_OUTCOME_BROKERED)
	b.One(mainID, use("k", "a.example", "/"), ok)
	b.One(provID, destroy("k", agentScope, 2), ok)
	b.One(provID, destroy("k", agentScope, 0), ok) // the binding, too
	b.One(mainID, put("k", agentScope, "its own"), ok)
}

// TestBindingReachesNarrowerScopes: an agent that asks for its tenant's brokered key again does not get the next one in clear.
func TestBindingReachesNarrowerScopes(t *testing.T) {
	b := newCluster(t)
	b.One(provID, bind("k", tenantScope, "first", bound("a.example", "")), ok)
	b.One(provID, destroy("k", tenantScope, 1), ok)
	b.One(mainID, put("k", agentScope, "its own"), ok) // which must not count as a decision that agents read it
	b.One(provID, begin("k", agentScope, time.Minute), fsmpb.Outcome_OUTCOME_BROKERED)
	b.One(mainID, begin("k", agentScope, time.Hour), ok)
	b.One(provID, put("k", agentScope, "second"), ok)
	b.One(provID, begin("k", agentScope, time.Minute), ok) // the agent's lease has ended
	b.One(mainID, get("k", "", 0), fsmpb.Outcome_OUTCOME_BROKERED)
	b.One(mainID, use("k", "a.example", "/"), ok)
	b.One(provID, bind("k", agentScope, "plain", &fsmpb.Binding{}), ok)
	b.One(provID, put("k", agentScope, "plain again"), ok)
	b.One(mainID, get("k", "", 0), ok)

	for path, scope := range map[string]string{"leaked": tenantScope, "own": agentScope} { // deleted after a leak, and asked for again
		b.One(provID, bind(path, scope, "first", bound("a.example", "")), ok)
		b.One(provID, del(path, scope), ok)
		if scope == tenantScope {
			b.Now += int64(400 * 24 * time.Hour) // no timer ends a binding
			b.One(nodeID, sweep(), ok)
		}
		b.One(provID, put(path, agentScope, "second"), ok)
		b.One(mainID, get(path, "", 0), fsmpb.Outcome_OUTCOME_BROKERED)
	}
}

// TestBindingStaysInSight: a binding that has outlived its secret decides what the next put does, so a provisioner can see it.
func TestBindingStaysInSight(t *testing.T) {
	b := newCluster(t)
	describe := func(path, scope string) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: path, Scope: scope}}}
	}
	listed := func(deleted bool) []*fsmpb.Secret {
		return b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: 10, IncludeDeleted: deleted}).Secrets
	}
	b.One(provID, bind("k", agentScope, "first", bound("a.example", "")), ok)
	b.One(provID, destroy("k", agentScope, 1), ok)
	if len(listed(false)) != 0 || len(listed(true)) != 1 {
		t.Fatalf("listed are %v, and with deleted ones %v", listed(false), listed(true))
	}
	for _, s := range []*fsmpb.Secret{listed(true)[0], b.One(provID, describe("k", agentScope), ok).GetSecret(), b.One(mainID, describe("k", ""), ok).GetSecret()} {
		if !s.GetOnlyBinding() || !s.GetDestroyed() || s.GetBinding().GetTargets()[0].GetHost() != "a.example" {
			t.Errorf("it shows as %v", s)
		}
	}
	b.One(provID, put("k", tenantScope, "the tenant's"), ok)
	if s := b.One(mainID, describe("k", ""), ok).GetSecret(); s.GetScope() != tenantScope {
		t.Errorf("describe shows %v, which a get does not find", s)
	}
	b.One(provID, destroy("k", agentScope, 0), ok)
	b.One(provID, describe("k", agentScope), fsmpb.Outcome_OUTCOME_NOT_FOUND)
	if len(listed(true)) != 0 {
		t.Errorf("%v is left", listed(true))
	}
}

// checkReads tries all ways to all versions.
func checkReads(rt *rapid.T, b bench, path string, versions map[uint64]*boundVersion) {
	ways := []*fsmpb.Access{get(path, "", 0), get(path, agentScope, 0), use(path, "a.example", "/"), use(path, "b.example", "/")}
	for n := range versions {
		ways = append(ways, get(path, "", n), get(path, agentScope, n))
	}
	for i := range ways {
		ways[i] = b.Access(mainID, ways[i])
	}
	for i, r := range b.Do(ways...) {
		if r.GetOutcome() != ok {
			continue
		}
		s := r.GetSecret()
		v := versions[s.GetVersion()]
		if string(s.GetSealed()) != "sealed "+v.value {
			rt.Fatalf("version %d is %q, want %q", s.GetVersion(), s.GetSealed(), v.value)
		}
		if u := ways[i].GetUse(); u != nil && u.GetHost() != v.host {
			rt.Fatalf("version %d, which is for %q, goes to %s", s.GetVersion(), v.host, u.GetHost())
		} else if u == nil && v.brokered {
			rt.Fatalf("an agent reads version %d, which is for brokers", s.GetVersion())
		}
	}
}
