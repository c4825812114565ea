package check

import (
	"encoding/hex"
	"slices"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
	"github.com/hexrdev/hexrd/jepsen/model"
)

// Replay applies the operations to the model in the order of their audit rows, and compares each row's outcome and each
// client's answer with the model's. Together with Order this shows that a history of any size is linearizable.
func Replay(e *Evidence) Result {
	r := Result{Name: "replay"}
	p := replay{
		result: &r, secrets: map[string]model.Secret{}, answered: map[string]bool{}, refused: map[string]bool{}, wrong: map[string]model.Secret{},
		prepared: map[string][]uint64{},
	}
	ops := e.byTrace()
	for i := range e.Rows {
		switch row, o := &e.Rows[i], ops[hex.EncodeToString(e.Rows[i].TraceID[:])]; {
		case o == nil, isLogin(row):
		case preparesCopy(row, o):
			p.prepared[o.Trace] = append(p.prepared[o.Trace], row.Version)
		case replayable(o, row):
			r.Checked++
			p.row(o, row)
		}
	}
	for trace, state := range p.wrong {
		if !p.answered[trace] {
			o := ops[trace]
			r.problem("%s read version %d %q; at its row the secret is %s", name(o), o.Version, o.Got, state)
		}
	}
	succeedsAtLast(&r, e, history.Copy)
	return r
}

// replayable reports whether the row's outcome follows from the state of a single secret.
func replayable(o *history.Op, row *audit.Row) bool {
	if o.Workload == "rotation" { // the model has no staged versions; see rotations
		return false
	}
	switch row.Outcome {
	case audit.Granted, audit.Conflict:
	case audit.NotFound: // a get may search several scopes, and its row does not name them
		if o.Kind == history.Get && o.Workload != "register" {
			return false
		}
	default:
		return false
	}
	return o.Mutation() || o.Kind == history.Get && o.Asked == 0
}

type replay struct {
	result   *Result
	secrets  map[string]model.Secret
	refused  map[string]bool         // traces of changes that have been refused
	answered map[string]bool         // traces of gets whose answer matches one of their rows
	wrong    map[string]model.Secret // gets with a row that does not match, and the secret at that row
	prepared map[string][]uint64     // copies, and the source's version that each try got; 0: none
}

func (p *replay) row(o *history.Op, row *audit.Row) {
	if o.Mutation() && row.Outcome != audit.Granted {
		if p.refused[o.Trace] {
			return // a retry gets the first try's refusal again, whatever the state is by now
		}
		p.refused[o.Trace] = true
	}
	scope := row.Scope
	if scope == "" {
		scope = o.FullScope()
	}
	key := scope + " " + o.Path
	before := p.secrets[key]
	did := *o
	did.Version, did.Outcome = row.Version, history.OK
	if row.Outcome != audit.Granted {
		did.Outcome = history.Outcome(row.Outcome.String())
	}
	if o.Kind == history.Get { // rows hold no values; the client's value is compared below
		did.Got = before.Value
	}
	after, ok := before.Step(&did)
	if o.Kind == history.Copy {
		source := p.secrets[scope+" "+o.Source]
		raced := slices.ContainsFunc(p.prepared[o.Trace], func(version uint64) bool { return version != source.Version })
		after, ok = before.Copy(source, raced, &did)
	}
	if !ok {
		p.result.problem("row %d says %s, version %d, of %s; the secret is %s", row.Index, row.Outcome, row.Version, name(o), before)
	}
	if row.Outcome == audit.Granted {
		p.secrets[key] = after
	}
	if o.Kind != history.Get || o.Outcome != history.OK || row.Outcome != audit.Granted {
		return
	}
	if o.Got == before.Value && o.Version == before.Version {
		p.answered[o.Trace] = true
	} else {
		p.wrong[o.Trace] = before
	}
}
