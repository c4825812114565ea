package hide

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/pathkey"
)

// proposal is what a run has shown about a key.
type proposal struct {
	*key
	offers []offer
	stays  string   // why a readable key has no offers
	unseen bool     // no request had it, or it is too short to search for
	notes  []string // what the user should know before deciding
}

// offer has the targets for one service. Only keys in paths have several.
type offer struct {
	service string
	targets []*hexrv1.Target
}

func (p *proposal) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// refuse keeps the first reason.
func (p *proposal) refuse(why string) { p.offers, p.stays = nil, cmp.Or(p.stays, why) }

// propose returns the services that a readable key can be bound to, or those that a hidden key's binding lacks.
func (o *observer) propose(k *key) *proposal {
	p := &proposal{key: k, unseen: len(o.uses[k]) == 0}
	for _, service := range slices.Sorted(maps.Keys(o.uses[k])) {
		u := *o.uses[k][service]
		if o.unread[service] != nil && len(u.places) > 0 {
			u.obstacle = "also has a client that the broker can't serve"
		}
		if name := o.signatures[service]; name != "" && len(u.places) > 0 && !k.hidden() {
			u.block("also gets the signature " + name + ", which may depend on the key")
		}
		if k.hidden() {
			p.addUnbound(service, u)
			p.noteMisplaced(service, u)
		} else {
			p.add(service, u)
		}
	}
	switch verdict := k.verdict(); {
	case k.hidden(), p.unseen:
	case p.stays != "" || len(p.offers) == 0:
		p.refuse("no host accepted it in a place that the broker can fill")
	case verdict.Kind == visibility.Local:
		p.refuse("its name suggests that " + verdict.Reason)
	}
	return p
}

// add judges how a readable key went to a service.
func (p *proposal) add(service string, u use) {
	found := targetsOf(service, u.places)
	switch {
	case u.obstacle != "":
		p.refuse(service + " " + u.obstacle)
	case !u.accepted && u.needed:
		p.refuse(service + " seems to need it in " + u.stray + " (if that is a leak, rotate it)")
	case !u.accepted && u.stray != "":
		p.note("sent to %s in %s. If that is a leak, rotate it; if that host needs it, do not hide it", service, u.stray)
	case !u.accepted:
		p.note("%s is left out: it answered only 401 or 403, or not at all", service)
	case u.stray != "":
		p.refuse(service + " also gets it in " + u.stray)
	case u.partInBody:
		p.refuse(service + " also gets a part of it in " + inBody)
	case found == nil:
		p.refuse(service + " takes it in several places")
	case p.needle != p.value && slices.ContainsFunc(found, p.isNoWebhookAt):
		p.refuse(service + " gets only a part of it")
	case p.needle != p.value && !targets.HasToken(p.needle):
		p.refuse("only a URL's last segment can be hidden, and that does not look like its key")
	case p.choosesHost(found[0]):
		p.refuse("the client seems to derive its host from the key")
	default:
		p.offers = append(p.offers, offer{service, found})
		if u.echoed {
			p.note("%s repeats it in a response, where the program will see stars. If it needs the key there, do not hide it", service)
		}
	}
}

func (k *key) isNoWebhookAt(t *hexrv1.Target) bool {
	_, ok := pathkey.Key(t, k.value)
	return !ok || t.GetPlace() != hexrv1.Place_PATH
}

// addUnbound judges how a placeholder went to a service. The status says nothing, since the service never got the key.
func (p *proposal) addUnbound(service string, u use) {
	unbound := slices.DeleteFunc(slices.Clone(u.places), func(at place) bool {
		bound := slices.DeleteFunc(slices.Clone(p.GetBinding().GetTargets()), func(t *hexrv1.Target) bool {
			return at.kind == hexrv1.Place_PATH && t.GetPlace() == at.kind && t.GetPrefix() != at.prefix
		})
		return targets.Reaches(&hexrv1.Binding{Targets: bound}, "https://"+service)
	})
	if len(unbound) == 0 {
		return
	}
	p.note("hidden, but its binding does not cover a request to %s", service)
	if found := targetsOf(service, unbound); u.obstacle != "" {
		p.note("%s %s", service, u.obstacle)
	} else if found != nil && p.GetBinding().GetExchange() == nil {
		p.offers = append(p.offers, offer{service, found})
	}
}

// noteMisplaced notes a placeholder in a place where the broker does not write the key.
func (p *proposal) noteMisplaced(service string, u use) {
	const remedy = "If that fails, run `hexrd put %s --broker none` (that needs the key: see docs/leaving.md), and then this command again"
	if u.accepted && p.GetBinding().GetService() != "" { // a known service takes the key where its preset says
		return
	}
	if u.needed && u.stray == inBody {
		p.note("hidden, so %s gets a placeholder in "+inBody+". "+remedy, service, p.GetPath())
	}
	bound := slices.DeleteFunc(slices.Clone(p.GetBinding().GetTargets()), func(t *hexrv1.Target) bool {
		return !targets.Reaches(&hexrv1.Binding{Targets: []*hexrv1.Target{t}}, "https://"+service)
	})
	for _, at := range u.places {
		if len(bound) == 0 || slices.ContainsFunc(bound, at.isFilledBy) {
			continue
		}
		differs := "place"
		if at.kind == hexrv1.Place_BASIC && bound[0].GetPlace() == at.kind {
			differs = "user"
		}
		p.note("%s  is what the program sends, but its binding has another %s. "+remedy, offer{service, targetsOf(service, []place{at})}, differs, p.GetPath())
	}
}

// targetsOf returns the targets that fill all places at a service, or nil if a binding can't.
func targetsOf(service string, places []place) (found []*hexrv1.Target) {
	alsoBearer := false
	if i := slices.Index(places, place{kind: hexrv1.Place_BEARER}); i >= 0 && len(places) == 2 {
		if other := places[1-i]; other.kind == hexrv1.Place_HEADER && other.name != "Authorization" {
			places, alsoBearer = []place{other}, true
		}
	}
	for _, at := range places {
		t, err := targets.ParseURL("https://" + service)
		if err != nil || len(places) > 1 && at.kind != hexrv1.Place_PATH {
			return nil
		}
		t.Place, t.Name, t.Before, t.Prefix, t.AlsoBearer = at.kind, at.name, at.before, at.prefix, alsoBearer
		found = append(found, t)
	}
	return found
}

// String shows where the key goes, with {} for its value.
func (o offer) String() string {
	var places []string
	for _, t := range o.targets {
		switch t.GetPlace() {
		case hexrv1.Place_HEADER:
			places = append(places, t.GetName()+": "+t.GetBefore()+"{}")
		case hexrv1.Place_BASIC:
			places = append(places, "Basic password")
		case hexrv1.Place_QUERY:
			places = append(places, "?"+t.GetName()+"={}")
		case hexrv1.Place_PATH:
			places = append(places, t.GetPrefix()+"/"+t.GetBefore()+"{}")
		}
		if t.GetPlace() == hexrv1.Place_BEARER || t.GetAlsoBearer() {
			places = append(places, "Authorization: Bearer {}")
		}
	}
	return "https://" + o.service + "  " + strings.Join(places, " and ")
}
