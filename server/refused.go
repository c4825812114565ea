package server

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hexrdev/hexrd/api"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node"
)

const (
	summaryInterval = 10 * time.Second
	lastSummaryWait = 2 * time.Second // how long the last summary may hold up a stop
)

// refusedSummary records which callers this node turned away, by their limits or because no
// identity rule is for them: every ten seconds one audit row for each caller, in place of one
// for each call.
type refusedSummary struct {
	api  *api.Server
	node *node.Node
	self string // this node's SPIFFE ID
	log  *slog.Logger
}

func (t refusedSummary) run(ctx context.Context) {
	for sleep.For(ctx, summaryInterval) {
		t.record(ctx, summaryInterval)
	}
	t.record(context.WithoutCancel(ctx), lastSummaryWait)
}

func (t refusedSummary) record(ctx context.Context, timeout time.Duration) {
	callers := t.api.TakeRefused()
	if len(callers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	accesses := make([]*fsmpb.Access, 0, len(callers))
	for _, c := range callers {
		a := &fsmpb.Access{Caller: t.self, Svid: fsmpb.SVIDKind_SVID_KIND_NONE}
		if c.Unknown {
			a.Op = &fsmpb.Access_IdentityRefused{IdentityRefused: &fsmpb.IdentityRefused{Id: c.Caller, Count: c.Count}}
		} else {
			a.Op = &fsmpb.Access_ThrottleSummary{ThrottleSummary: &fsmpb.ThrottleSummary{Subject: c.Caller, Count: c.Count}}
		}
		accesses = append(accesses, a)
	}
	results, _, err := t.node.Do(ctx, accesses)
	if err == nil && results[0].GetOutcome() == fsmpb.Outcome_OUTCOME_NO_SPACE {
		t.api.ReturnRefused(callers) // until there is room
		return
	}
	if err != nil {
		t.log.Warn("could not record a summary of refused callers; the audit log may lack it", "error", err)
		if !errors.Is(err, refusal.UnknownOutcome) {
			t.api.ReturnRefused(callers)
		}
	}
}
