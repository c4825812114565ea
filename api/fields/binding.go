package fields

import (
	"encoding/json"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/binding"
)

// Binding reads where brokers may send a value, in the form in which descriptions of secrets show it;
// nil if it isn't there.
func (b *Body) Binding(name string) *hexrv1.Binding {
	if !b.Has(name) {
		return nil
	}
	given := ParseBody(Of[json.RawMessage](b, name))
	parsed := &hexrv1.Binding{Service: given.Text("service"), Lead: given.Text("lead"), Exchange: given.exchange("exchange")}
	targets := Of[[]json.RawMessage](given, "targets")
	// A body has room for 150,000 targets. Parse only one more than the limit, which is enough for validation to refuse the
	// request.
	for _, target := range targets[:min(len(targets), binding.MaxTargets+1)] {
		t := ParseBody(target)
		parsed.Targets = append(parsed.Targets, &hexrv1.Target{
			Host: t.Text("host"), Port: Of[uint32](t, "port"), Prefix: t.Text("prefix"), Methods: Of[[]string](t, "methods"),
			Place: hexrv1.Place(hexrv1.Place_value[strings.ToUpper(t.Text("place"))]), Name: t.Text("name"), Before: t.Text("before"),
			Database: t.Text("database"), Scheme: t.Text("scheme"), Parameters: t.Text("parameters"), AlsoBearer: t.Flag("also_bearer"),
			Ca: t.Text("ca"), PasswordAuth: t.Flag("password_auth"),
		})
		if t.End() != nil {
			given.Fail("a target has an unknown field, or a field of the wrong type")
		}
	}
	b.inner(name, given)
	return parsed
}

func (b *Body) exchange(name string) *hexrv1.Exchange {
	if !b.Has(name) {
		return nil
	}
	given := ParseBody(Of[json.RawMessage](b, name))
	exchange := &hexrv1.Exchange{
		Kind: hexrv1.Exchange_Kind(hexrv1.Exchange_Kind_value[strings.ToUpper(given.Text("kind"))]),
		Url:  given.Text("url"), ClientId: given.Text("client_id"), Basic: given.Flag("basic"), Params: given.Texts("params"),
	}
	b.inner(name, given)
	return exchange
}

// Role reads a cloud role; nil if it isn't there.
func (b *Body) Role(name string) *hexrv1.CloudRole {
	if !b.Has(name) {
		return nil
	}
	given := ParseBody(Of[json.RawMessage](b, name))
	role := &hexrv1.CloudRole{Provider: given.Text("provider"), Audience: given.Text("audience"), Settings: given.Texts("settings")}
	b.inner(name, given)
	return role
}

// inner ends an object within the body.
func (b *Body) inner(name string, given *Body) {
	if err := given.End(); err != nil {
		b.Fail(name + ": " + err.Error())
	}
}
