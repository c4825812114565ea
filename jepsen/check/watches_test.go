package check

import (
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

func TestWatches(t *testing.T) {
	put := func(n uint64) history.Event {
		return history.Event{Kind: history.Put, Path: "a", Scope: agentWide, Version: n, Time: int64(n)}
	}
	resync := history.Event{Kind: history.Resync, Time: 2}
	// Four puts are made after the faults, and the watcher gets each event in a watch of its own.
	watched := func(recoveries int, events ...history.Event) Result {
		s := newScribe()
		for n := range uint64(4) {
			s.granted(s.answered(history.Op{Workload: "watch", Worker: history.LastWorker, Kind: history.Put}), audit.OpPut, n+1)
		}
		for range recoveries {
			s.granted(-1, audit.OpRecover, 0)
		}
		for _, e := range events {
			s.answered(history.Op{Workload: "watch", Kind: history.Watch, Events: []history.Event{e}})
		}
		return watches(&s.e)
	}
	clean(t, watched(0, put(1), put(2), put(3), put(4)), watched(1, put(1), resync, put(3)), watched(1, resync, put(2), put(3)))
	finds(t, watched(0, put(2)), "missed or reordered")
	finds(t, watched(0, put(1), put(3), put(2)), "missed or reordered")
	finds(t, watched(1, put(1), resync, put(4)), "missed or reordered")
	finds(t, watched(0, put(1), put(1)), "repeated")
	finds(t, watched(0, put(1), put(5)), "not in the audit log")
	finds(t, watched(0, resync, put(3)), "without a recovery")
	finds(t, watched(1, resync, resync, put(3)), "without a recovery")
	finds(t, watched(1, resync), "stalled")
}
