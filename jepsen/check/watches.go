package check

import (
	"maps"
	"slices"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// eventKinds maps the operations that change a secret to the events that they cause.
var eventKinds = map[audit.Operation]string{
	audit.OpPut: history.Put, audit.OpDelete: history.Delete, audit.OpUndelete: history.Undelete, audit.OpRotateCommit: history.Rotate,
}

// watches checks that each watcher, across all its watches, got exactly the changes in the audit log, in that order, and
// that it reached those made after the faults. Only a recovery justifies a resync.
func watches(e *Evidence) Result {
	r := Result{Name: "watches"}
	watchers := map[int][]*history.Op{}
	lastPath := ""
	for i := range e.Ops {
		switch o := &e.Ops[i]; {
		case o.Workload != "watch":
		case o.Kind == history.Watch:
			watchers[o.Worker] = append(watchers[o.Worker], o)
		case o.Worker == history.LastWorker:
			lastPath = o.Path
		}
	}
	for _, worker := range slices.Sorted(maps.Keys(watchers)) {
		ops := watchers[worker]
		if f := newFeed(e.Rows, ops[0].Caller); f.follow(&r, ops) && lastPath != "" && !f.seen[lastPath] {
			r.problem("watcher %d stalled: it never got %s, and %d changes are outstanding", worker, lastPath, len(f.due))
		}
	}
	return r
}

// feed is what a watcher has yet to get.
type feed struct {
	due       []history.Event
	resyncs   int   // how many more are justified
	lostUntil int64 // time of the last resync; changes up to then may be missing
	seen      map[string]bool
}

func newFeed(rows []audit.Row, caller string) *feed {
	f, scopes := &feed{seen: map[string]bool{}}, readable(caller)
	for i := range rows {
		switch row, kind := &rows[i], eventKinds[rows[i].Operation]; {
		case row.Outcome != audit.Granted:
		case row.Operation == audit.OpRecover:
			f.resyncs++
		case kind != "" && slices.Contains(scopes, row.Scope):
			f.due = append(f.due, history.Event{Kind: kind, Path: row.Path, Scope: row.Scope, Version: row.Version, Time: row.Time})
		}
	}
	return f
}

// follow reports whether all events are right. It stops at the first wrong one, since all later ones would differ too.
func (f *feed) follow(r *Result, watches []*history.Op) bool {
	for _, o := range watches {
		for _, got := range o.Events {
			r.Checked++
			switch at := slices.Index(f.due, got); {
			case got.Kind == history.Resync && f.resyncs == 0:
				r.problem("%s was told to resync without a recovery", name(o))
				return false
			case got.Kind == history.Resync:
				f.resyncs, f.lostUntil = f.resyncs-1, got.Time
			case at < 0:
				r.problem("%s got a change that is repeated or not in the audit log: %v", name(o), got)
				return false
			case at > 0 && f.due[at-1].Time > f.lostUntil:
				r.problem("%s missed or reordered a change: it got %v before %v", name(o), got, f.due[at-1])
				return false
			default:
				f.due, f.seen[got.Path] = f.due[at+1:], true
			}
		}
	}
	return true
}
