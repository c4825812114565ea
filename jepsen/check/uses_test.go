package check

import (
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

func TestUses(t *testing.T) {
	used := func(key string, rows ...uint64) *Evidence {
		s := newScribe()
		s.granted(s.answered(history.Op{Workload: "broker", Kind: history.Put, Value: "old"}), audit.OpPut, 1)
		s.granted(s.answered(history.Op{Workload: "broker", Kind: history.Put, Value: "new"}), audit.OpPut, 2)
		use := s.answered(history.Op{Workload: "broker", Worker: history.LastWorker, Kind: history.Use, Got: key})
		for _, version := range rows {
			s.granted(use, audit.OpUse, version)
		}
		return &s.e
	}
	clean(t, uses(used("new", 2)), uses(used("new", 2, 2)))
	finds(t, uses(used("new")), "no row records that")
	finds(t, uses(used("old", 2)), "no row records that")
	finds(t, uses(used("old", 1)), "the current one is 2")

	denied := used("new", 2)
	denied.Rows[2].Outcome = audit.Denied
	finds(t, uses(denied), "no row records that")

	failing := used("")
	failing.Ops[2].Outcome = history.Unknown
	finds(t, uses(failing), "still fails")
}
