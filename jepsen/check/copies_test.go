package check

import (
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

func TestCopies(t *testing.T) {
	// The source has two versions. The copy was prepared with one of them, and a get then reads the destination.
	copied := func(prepared uint64, got string) *Evidence {
		s := newScribe()
		s.put("source", "old")
		s.put("source", "new")
		id := s.answered(history.Op{Workload: "copy", Worker: history.LastWorker, Kind: history.Copy, Source: "source", Version: 1})
		s.granted(id, audit.OpDescribe, prepared)
		s.e.Rows[2].Path = "source"
		s.granted(id, audit.OpPut, 1)
		s.granted(s.answered(history.Op{Workload: "copy", Kind: history.Get, Version: 1, Got: got}), audit.OpGet, 1)
		return &s.e
	}
	clean(t, Replay(copied(2, "new")), Audit(copied(2, "new")))
	finds(t, Replay(copied(1, "old")), `read version 1 "old"`)

	refused := copied(2, "")
	refused.Rows = refused.Rows[:4]
	refused.Rows[3].Outcome, refused.Ops[2].Outcome = audit.Conflict, history.Conflict
	finds(t, Replay(refused), "row 3 says conflict")
	finds(t, Replay(refused), "still fails")
}
