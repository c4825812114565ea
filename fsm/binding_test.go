package fsm_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

const (
	clientCredentials = fsmpb.Exchange_KIND_CLIENT_CREDENTIALS
	refreshToken      = fsmpb.Exchange_KIND_REFRESH_TOKEN
	githubApp         = fsmpb.Exchange_KIND_GITHUB_APP

	other      = fsmpb.Form_FORM_OTHER
	object     = fsmpb.Form_FORM_OBJECT
	privateKey = fsmpb.Form_FORM_PRIVATE_KEY
	oauthGrant = fsmpb.Form_FORM_OAUTH_GRANT
	password   = fsmpb.Form_FORM_PASSWORD
)

var forms = []fsmpb.Form{other, object, privateKey, oauthGrant, password}

func levelOne(t testing.TB) bench {
	b := newCluster(t)
	b.One(operID, raise(1, 1), ok)
	return b
}

// wantRow checks the newest audit row.
func (b bench) wantRow(op audit.Operation, detail string) {
	b.T.Helper()
	if row := b.Machine.(*fsmtest.Model).Last; row.Operation != op || row.Detail != detail {
		b.T.Errorf("the row is %v %q, want %v %q", row.Operation, row.Detail, op, detail)
	}
}

func exchanged(kind fsmpb.Exchange_Kind) *fsmpb.Binding {
	b := bound("api.example", "")
	b.Exchange = &fsmpb.Exchange{Kind: kind, Url: "https://id.example/token", ClientId: "1"}
	if kind == githubApp {
		b.Exchange.Url = "https://api.example/app/installations/2/access_tokens"
		b.Exchange.Params = map[string]string{"repositories": "web", "permissions": "contents=read"}
	}
	return b
}

func postgres(database string) *fsmpb.Binding {
	return &fsmpb.Binding{Targets: []*fsmpb.Target{{Host: "db.example", Place: fsmpb.Target_PLACE_POSTGRES, Name: "bot", Database: database}}}
}

// putAs puts the secret k. Its value is the form's name.
func putAs(form fsmpb.Form, b *fsmpb.Binding) *fsmpb.Access {
	a := bind("k", agentScope, form.String(), b)
	a.GetPut().Form, a.GetPut().Unsendable = form, form == privateKey || form == password
	return a
}

func stageAs(form fsmpb.Form, scope string, generation uint64) *fsmpb.Access {
	a := stage("k", scope, generation, form.String())
	a.GetRotateStage().Form, a.GetRotateStage().Unsendable = form, form == privateKey || form == password
	return a
}

func connect(database string) *fsmpb.Access {
	a := use("k", "", "")
	a.Op = &fsmpb.Access_Use{Use: &fsmpb.Use{Path: "k", Broker: brokerID, Database: database}}
	return a
}

func putKeepingLabels() *fsmpb.Access {
	a := putAs(other, nil)
	a.GetPut().KeepLabels = true
	return a
}

func destroyKeepingBinding() *fsmpb.Access {
	a := destroy("k", agentScope, 0)
	a.GetDestroy().KeepBinding = true
	return a
}

var fits = []struct {
	binding *fsmpb.Binding
	forms   []fsmpb.Form
}{
	{exchanged(refreshToken), []fsmpb.Form{oauthGrant}},
	{exchanged(githubApp), []fsmpb.Form{privateKey}},
	{exchanged(clientCredentials), []fsmpb.Form{other}},
	{bound("api.example", ""), []fsmpb.Form{other}},
	{postgres("app"), []fsmpb.Form{other, password}},
	{&fsmpb.Binding{}, forms},
}

// TestValuesFitTheirBinding: the same rule applies whether a write sets the binding or inherits it.
func TestValuesFitTheirBinding(t *testing.T) {
	for _, c := range fits {
		for _, form := range forms {
			b, want := levelOne(t), wrong
			if slices.Contains(c.forms, form) {
				want = ok
			}
			b.One(provID, putAs(form, c.binding), want)
			b.One(provID, putAs(c.forms[0], c.binding), ok)
			b.One(provID, putAs(form, nil), want)
			if c.forms[0] == oauthGrant {
				b.One(provID, begin("k", agentScope, time.Minute), wrong)
			} else {
				b.One(provID, begin("k", agentScope, time.Minute), ok)
				b.One(provID, stageAs(form, agentScope, 1), want)
			}
			b.One(provID, destroyKeepingBinding(), ok)
			b.One(mainID, get("k", "", 0), none)
			narrower := putAs(form, nil)
			narrower.GetPut().Scope = researScope
			b.One(provID, narrower, want)
			b.One(provID, putAs(form, nil), want)
		}
	}
}

func TestRoleTakesNoExchange(t *testing.T) {
	b := levelOne(t)
	b.One(provID, putAs(other, exchanged(clientCredentials)), ok)
	b.wantRow(audit.OpPut, "for api.example:443 with tokens from https://id.example/token")
	b.One(provID, putRole("k", agentScope, awsRole("a")), wrong)
}

func TestPostgresUse(t *testing.T) {
	b := levelOne(t)
	b.One(provID, putAs(password, postgres("app")), ok)
	b.One(mainID, connect("app"), ok)
	b.wantRow(audit.OpUse, "via acme/b1 database app for postgresql://bot@db.example:5432/app")
	request := use("k", "db.example", "/app")
	request.GetUse().Port = 5432
	for _, a := range []*fsmpb.Access{request, connect("App"), connect("app2"), connect("x, canary")} {
		b.One(mainID, a, unbound)
	}
	b.wantRow(audit.OpUse, "via acme/b1 database x%2C%20canary")
	b.One(provID, putAs(other, bound("db.example", "")), ok)
	b.One(mainID, connect("app"), unbound)

	request.GetUse().Database = "app"
	for _, a := range []*fsmpb.Access{request, connect(""), connect("a\x00b"), connect("\xff"), connect(strings.Repeat("a", 64))} {
		if b.State().Validate(b.Access(mainID, a)) == nil {
			t.Errorf("the leader accepts %v", a.GetUse())
		}
	}
}

func TestBadExchangesAndDatabases(t *testing.T) {
	var bad []*fsmpb.Binding
	spoil := func(b *fsmpb.Binding) *fsmpb.Binding {
		bad = append(bad, b)
		return b
	}
	for _, url := range []string{"", "http://id.example/t", "https://127.0.0.1/t", "https://u:p@id.example/t", "https://id.example:65536/t", "https://id.example/t#f", "https://id.example/a, b", "https://id.example/%"} {
		spoil(exchanged(refreshToken)).Exchange.Url = url
	}
	for name, param := range map[string]string{"client_secret": "x", "scope": strings.Repeat("s", 4096), "a b": "c", "resource": "\n"} {
		spoil(exchanged(refreshToken)).Exchange.Params = map[string]string{name: param}
	}
	spoil(exchanged(0))
	spoil(exchanged(refreshToken)).Targets = nil // this would store a readable grant
	spoil(exchanged(refreshToken)).Targets = postgres("app").GetTargets()
	spoil(exchanged(refreshToken)).Exchange.ClientId = ""
	spoil(exchanged(githubApp)).Exchange.Url = "https://api.example/token"
	delete(spoil(exchanged(githubApp)).Exchange.Params, "repositories")
	spoil(postgres(""))
	spoil(postgres("app")).Targets[0].Name = ""
	spoil(postgres("app")).Targets[0].Prefix = "/v1"
	spoil(postgres("app")).Targets[0].Scheme = "mysql"
	spoil(postgres("app")).Targets[0].Parameters = "a=b&password=c"
	spoil(bound("api.example", "")).Targets[0].Database = "app"
	spoil(&fsmpb.Binding{Targets: append(postgres("app").GetTargets(), bound("api.example", "").GetTargets()...)})
	b := levelOne(t)
	for _, binding := range bad {
		if b.State().Validate(b.Access(provID, putAs(other, binding))) == nil {
			t.Errorf("the leader accepts %v", binding)
		}
	}
}

func TestObjectBelongsToOneVersion(t *testing.T) {
	b, first, labels := levelOne(t), putAs(object, nil), map[string]string{"a": "b"}
	first.GetPut().Labels = labels
	b.One(mainID, first, ok)
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stageAs(other, agentScope, 1), ok)
	b.One(mainID, commit("k", agentScope, 1, 2), ok)
	b.One(mainID, putKeepingLabels(), ok)
	for version := uint64(1); version <= 3; version++ {
		if s := b.One(mainID, get("k", "", version), ok).GetSecret(); s.GetObject() != (version == 1) || !maps.Equal(s.GetLabels(), labels) {
			t.Errorf("version %d: %v", version, s)
		}
	}
}
