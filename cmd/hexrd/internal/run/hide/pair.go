package hide

import (
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/tap"
)

// Whether a key can be hidden may depend on the other keys in its requests. A key that is already hidden is part of every rehearsal.
// Readable keys are also rehearsed in pairs, because nobody knows yet which of them the user will approve.

// credential is a key in one request.
type credential struct {
	key    *key
	places []place // empty if the key is only amid other text
}

// target returns where the broker would write the key, or nil if no binding can describe its places.
func (c credential) target(service string) *hexrv1.Target {
	if found := targetsOf(service, c.places); len(found) == 1 {
		return found[0]
	}
	return nil
}

// boundTarget is target, but prefers what a hidden key's binding says.
func (c credential) boundTarget(service string) *hexrv1.Target {
	for _, t := range c.key.GetBinding().GetTargets() {
		if targets.Reaches(&hexrv1.Binding{Targets: []*hexrv1.Target{t}}, "https://"+service) {
			return t
		}
	}
	return c.target(service)
}

// pair is a key, and another one in the head of the same request.
type pair struct{ key, other *key }

// meeting is what the requests with a pair have shown.
type meeting struct {
	obstacle string // why they would break if both keys were hidden
	crowded  bool   // one had a third key
}

const oldBroker = "the running broker is from an earlier release, and adds only one key to a request (run `hexrd dev stop`, and then this command again)"

// rehearseAmong notes what would happen to a request if one of its keys were hidden, by itself and together with each of the others.
// It returns nil if the request would not be sent. It needs the lock.
func (o *observer) rehearseAmong(r tap.Request, own credential, all []credential) *call {
	var hidden, readable []credential
	for _, c := range all {
		switch {
		case c.key.needle == own.key.needle: // a copy in another variable is the same credential
		case c.key.hidden():
			hidden = append(hidden, c)
		default:
			readable = append(readable, c)
		}
	}
	u := o.use(own.key, r.Service)
	if len(hidden) > 0 && r.OneKeyBroker {
		u.block("gets it together with a hidden key, but " + oldBroker)
	}
	for _, other := range hidden { // the request would go to the broker, which refuses a placeholder for another host
		if !own.key.hidden() && !targets.Reaches(other.key.GetBinding(), "https://"+r.Service) {
			u.needs = noted(u.needs, other.key)
		}
	}
	var kept []credential // whose headers the broker drops unless it adds these keys too
	for _, other := range readable {
		if o.meet(r, own, other, hidden, readable) && slices.ContainsFunc(other.places, place.isDropped) {
			kept = append(kept, other)
		}
	}
	if len(kept) > 0 && !own.key.hidden() {
		for _, other := range kept { // the program may read any copy
			u.needs = noted(u.needs, other.key)
		}
		hidden = append(hidden, kept[0])
	}
	return u.rehearse(r, own, hidden)
}

// isDropped reports whether the broker removes a readable key from this place.
func (p place) isDropped() bool { return slices.Contains(wire.KeyHeaders, p.header()) }

// meet notes a request with own and a readable key, and reports whether it would work if both were hidden. hidden and readable are
// all of its keys but own.
func (o *observer) meet(r tap.Request, own, other credential, hidden, readable []credential) bool {
	var both use
	switch {
	case len(other.places) == 0:
		both.block("gets " + other.key.GetPath() + " in a place that the broker can't fill")
	case r.OneKeyBroker:
		both.block("could not be called: " + oldBroker)
	default:
		both.rehearse(r, own, append(slices.Clip(hidden), other))
	}
	crowded := slices.ContainsFunc(slices.Concat(hidden, readable), func(c credential) bool { return c.key.needle != other.key.needle })
	for _, p := range []pair{{own.key, other.key}, {other.key, own.key}} {
		m := o.met[p]
		if m.obstacle == "" && both.obstacle != "" {
			m.obstacle = r.Service + " " + both.obstacle
		}
		m.crowded = m.crowded || crowded
		o.met[p] = m
	}
	return both.obstacle == ""
}

// clash returns why a readable key can't be hidden beside these keys, or "".
func (o *observer) clash(k *key, hidden []*key) string {
	var crowd *key
	for _, other := range hidden {
		switch m := o.met[pair{k, other}]; {
		case m.obstacle != "":
			return "sent together with " + other.GetPath() + ", and with both hidden, " + m.obstacle
		case m.crowded && crowd != nil && crowd.needle != other.needle:
			return "sent together with " + crowd.GetPath() + " and " + other.GetPath() + ", and a request can have only two hidden keys"
		case m.crowded:
			crowd = other
		}
	}
	return ""
}

// choice is what the user has approved for a key.
type choice struct {
	*key
	approved []offer
	declined []string // services
}

func (c choice) covers(service string) bool {
	return slices.ContainsFunc(c.approved, func(o offer) bool { return o.service == service })
}

// lacks returns a key that must be bound to a service before the choice is stored, and that is not among the others.
func (o *observer) lacks(c choice, others []choice) (_ *key, service string) {
	for _, offer := range c.approved {
		for _, needed := range o.uses[c.key][offer.service].needs {
			if !slices.ContainsFunc(others, func(other choice) bool { return other.key == needed && other.covers(offer.service) }) {
				return needed, offer.service
			}
		}
	}
	return nil, ""
}
