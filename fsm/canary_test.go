package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

// TestCanary: who reads a canary gets nothing, and is blocked where the canary says so: that process alone.
func TestCanary(t *testing.T) {
	b := newCluster(t)
	canary := func(path string, kind fsmpb.Canary) *fsmpb.Access {
		a := put(path, agentScope, "bait")
		a.GetPut().Canary = kind
		return a
	}
	const sprung = fsmpb.Outcome_OUTCOME_CANARY
	b.One(mainID, canary("own", fsmpb.Canary_CANARY_REFUSE), no) // agents make none
	b.One(provID, canary("quiet", fsmpb.Canary_CANARY_REFUSE), ok)
	b.One(provID, canary("loud", fsmpb.Canary_CANARY_BLOCK), ok)
	a := canary("brokered", fsmpb.Canary_CANARY_REFUSE)
	a.GetPut().Binding = bound("api.own.io", "/v1")
	b.One(provID, a, ok)

	b.One(mainID, get("quiet", "", 0), sprung)
	b.One(mainID, get("quiet", agentScope, 1), sprung)
	b.One(mainID, use("brokered", "api.own.io", "/v1"), sprung)
	b.One(mainID, put("k", agentScope, "v"), ok) // it goes on
	b.One(researID, get("loud", "", 0), sprung)
	if detail := b.Machine.(*fsmtest.Model).Last.Detail; !strings.Contains(detail, "blocked") {
		t.Errorf("the row doesn't tell of the block: %q", detail)
	}
	b.One(researID, get("k", "", 0), blocked)
	b.One(mainID, get("k", "", 0), ok)
	if n := b.State().CanaryReads; n != 4 {
		t.Errorf("%d reads of canaries are counted", n)
	}
	b.One(provID, put("quiet", agentScope, "real"), ok) // a put without the mark ends it
	b.One(mainID, get("quiet", "", 0), ok)
}

// TestCanariesLeaveRoomForOperators: an agent with SPIFFE IDs without end, such as one of another trust domain, reads a
// canary with each. An operator can still block it.
func TestCanariesLeaveRoomForOperators(t *testing.T) {
	b := newCluster(t)
	bait := put("bait", tenantScope, "bait")
	bait.GetPut().Canary = fsmpb.Canary_CANARY_BLOCK
	b.One(provID, bait, ok)
	const perEntry = 100
	for first := 0; first < mostBlocks; first += perEntry {
		var reads []*fsmpb.Access
		for i := range perEntry {
			reads = append(reads, b.Access(fmt.Sprintf("spiffe://%s/agent/acme/bot/p%d", td, first+i), get("bait", "", 0)))
		}
		b.All(fsmpb.Outcome_OUTCOME_CANARY, reads...)
	}
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: "agent/acme/bot"}}}, ok)
}
