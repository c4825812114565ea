package check

import (
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

func TestRotations(t *testing.T) {
	const first, second = 1, 2 // IDs of the rotators
	do := func(s *scribe, o history.Op, operation audit.Operation) {
		o.Workload = "rotation"
		s.granted(s.answered(o), operation, o.Version)
	}
	get := func(version uint64, value string) func(*scribe) {
		return func(s *scribe) { do(s, history.Op{Kind: history.Get, Version: version, Got: value}, audit.OpGet) }
	}
	put := func(version uint64) func(*scribe) {
		return func(s *scribe) { do(s, history.Op{Kind: history.Put, Version: version, Value: "put"}, audit.OpPut) }
	}
	row := func(id int, operation audit.Operation) func(*scribe) {
		return func(s *scribe) { s.granted(id, operation, 2) }
	}
	begin, commit := row(second, audit.OpRotateBegin), row(second, audit.OpRotateCommit)
	// The first rotator stages version 2 and disappears. The second reports that it has committed that version.
	after := func(steps ...func(*scribe)) Result {
		s := newScribe()
		put(1)(s)
		s.answered(history.Op{Workload: "rotation", Kind: history.Rotate, Value: "staged"})
		s.answered(history.Op{Workload: "rotation", Kind: history.Rotate, Value: "unused", Got: "staged", Version: 2})
		s.e.Ops[first].Outcome = history.Unknown
		s.granted(first, audit.OpRotateBegin, 0)
		s.granted(first, audit.OpRotateStage, 2)
		for _, step := range steps {
			step(s)
		}
		return rotations(&s.e)
	}
	refused := func(s *scribe) { s.e.Ops[second].Outcome, s.e.Ops[second].Version = history.Conflict, 0 }

	clean(t, after(begin, get(1, "put"), begin, commit, get(2, "staged")), after(begin, put(3), refused, get(3, "put")))
	finds(t, after(begin, get(2, "staged"), commit), "the current one is 1")
	finds(t, after(begin, commit, get(1, "put")), "the current one is 2")
	finds(t, after(begin, commit, get(2, "unused")), "not the value of version 2")
	finds(t, after(begin, row(first, audit.OpRotateCommit)), "without the lease")
	finds(t, after(begin, commit, commit), "without the lease")
	finds(t, after(begin, put(3), begin, commit), "replaces a put")
	finds(t, after(put(3), begin, commit), "not staged")
	finds(t, after(row(first, audit.OpRotateAbort), begin, commit), "not staged")
	finds(t, after(put(2)), "reuses version 2")
	finds(t, after(begin), "but committed version 0")
	finds(t, after(begin, commit, refused), "but committed version 2")
}
