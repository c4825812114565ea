package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestSweepKeepsUp: many secrets that were deleted reach their end together, more than
// one sweep takes. All are destroyed.
func TestSweepKeepsUp(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const secrets = 3 * expiryLimit
	g := newGroup(t)
	n := g.start("n1", true, false)
	g.leader()
	var puts, deletes []*fsmpb.Access
	for i := range secrets {
		path := fmt.Sprintf("k/%d", i)
		puts = append(puts, putOf(path))
		deletes = append(deletes, &fsmpb.Access{RequestDigest: make([]byte, 32), Op: &fsmpb.Access_Delete{Delete: &fsmpb.Delete{
			Path: path, Scope: puts[i].GetPut().GetScope(),
		}}})
		asAgent(puts[i])
		asAgent(deletes[i])
	}
	for accesses := range slices.Chunk(slices.Concat(puts, deletes), expiryLimit) {
		results, _, err := n.Do(t.Context(), accesses)
		g.must(err)
		for _, r := range results {
			if r.GetOutcome() != fsmpb.Outcome_OUTCOME_GRANTED {
				t.Fatal(r.GetOutcome())
			}
		}
	}
	due := func() bool {
		first := n.Store().FirstDue()
		return first != 0 && first <= n.cfg.Now().UnixNano()
	}
	if due() {
		t.Error("a deletion ended too early")
	}
	g.shift(25*time.Hour, "n1")
	g.until("the sweeps to be done", func() bool { return !due() })
}
