package importer

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
)

// Two parts of a binding change with its key: a Basic user, and the path of a webhook.

// minUniqueUser is the length from which an unrelated variable does not equal a user by chance.
const minUniqueUser = 20

// withNewUser returns a key's binding with the file's value of the stored variable that held its Basic user.
func (p planner) withNewUser(key string, b *hexrv1.Binding) *hexrv1.Binding {
	b = proto.CloneOf(b)
	service, _, _ := strings.Cut(key, "_")
	for _, t := range b.GetTargets() {
		if t.GetPlace() != hexrv1.Place_BASIC || t.GetName() == "" {
			continue
		}
		for _, v := range p.env.Variables() {
			related := strings.HasPrefix(v.Name, service+"_") || len(t.GetName()) >= minUniqueUser
			if related && p.earlier[v.Name] == t.GetName() && v.Value != t.GetName() && p.canBeUser(v.Name) {
				t.Name = v.Value
				break
			}
		}
	}
	return b
}

// canBeUser reports whether the file gives a variable a value that a binding may reveal.
func (p planner) canBeUser(name string) bool {
	value := p.env.Get(name)
	return value != "" && !dotenv.IsSample(value) && p.commented[name] == nil && p.kept.All[name].GetBinding() == nil && len(p.servicesIn(value)) == 0
}

// expandUser resolves `--basic ${NAME}` in a comment's binding.
func (p planner) expandUser(b *hexrv1.Binding) (*hexrv1.Binding, error) {
	b = proto.CloneOf(b)
	for _, t := range b.GetTargets() {
		if name, ok := strings.CutPrefix(t.GetName(), "${"); ok && t.GetPlace() == hexrv1.Place_BASIC {
			if name = strings.TrimSuffix(name, "}"); !p.canBeUser(name) {
				return nil, fmt.Errorf("has the Basic user %s, which the file must set, and not to a key that is hidden", name)
			}
			t.Name = p.env.Get(name)
		}
	}
	return b, nil
}

// sayOldUsers warns of hidden keys whose binding could not follow their user.
func (p planner) sayOldUsers(plan *Plan) {
	for _, name := range slices.Sorted(maps.Keys(p.kept.All)) {
		b := p.kept.All[name].GetBinding()
		if e := plan.find(name); e != nil && e.Skipped == "" {
			b = e.binding
		}
		if !proto.Equal(b, p.withNewUser(name, b)) {
			p.say("warning: %s is still sent with its old Basic user. Put it again with `--broker custom --to URL --basic USER`", name)
		}
	}
}

// bindWebhookAgain returns the binding for a new URL of a hidden webhook.
func (p planner) bindWebhookAgain(v dotenv.Variable, before *hexrv1.Binding) (*hexrv1.Binding, error) {
	if targets.Fits(v.Value, before) {
		return before, nil
	}
	base, key := path.Split(v.Value)
	at, err := targets.ParseURL(strings.TrimSuffix(base, "/"))
	moved := proto.CloneOf(before)
	t := moved.GetTargets()[0]
	t.Host, t.Port, t.Prefix = at.GetHost(), at.GetPort(), at.GetPrefix()
	if err == nil {
		moved, err = targets.ForValue(v.Value, moved, before)
	}
	switch {
	case err != nil || targets.HasToken(at.GetPrefix()) || !targets.HasToken(key):
		return nil, fmt.Errorf("is hidden, but its new URL does not have one key at its end. To let the program read it, first run %s", p.overwriteCommand(v.Name))
	case !targets.Reaches(before, base) && !p.allows(at.GetHost()):
		return nil, bindingChanged(before, "its new value", at.GetHost())
	}
	return moved, nil
}
