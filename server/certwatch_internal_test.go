package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
)

func TestAgentsLeaveRoomForOtherCertificates(t *testing.T) {
	t.Parallel()
	var w certWatch
	st, now := &fsm.State{TrustDomain: "td"}, time.Now()
	for i := range 3 * maxWatched {
		w.note(st, fmt.Sprintf("spiffe://td/agent/acme/a%d/main", i), now.AddDate(-1, 0, 0), now)
	}
	const operator = "spiffe://td/hexr/operator/ann"
	w.note(st, operator, now.AddDate(-1, 0, 0), now)
	if known := w.known(st); len(known) != maxWatched+1 || known[operator] == nil {
		t.Errorf("%d certificates are watched, and the operator's is %v", len(known), known[operator])
	}
}
