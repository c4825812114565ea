package node

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	indexedAtOnce = 256     // scopes in one entry
	maxSeenScopes = 100_000 // forgetting one only means that it is proposed again
)

// runScopeIndex completes the index of scopes after an upgrade to feature level 3, while this node leads.
func (e expiry) runScopeIndex(ctx context.Context) {
	for sleep.For(ctx, expiryInterval) {
		if st := e.store.State(); st.Level < 3 || st.ScopesIndexed || !e.members.Leads() {
			continue
		}
		if err := e.indexScopes(ctx); err != nil && ctx.Err() == nil {
			e.cfg.Logger.Info("could not index the scopes of existing secrets; will retry", "error", err)
		}
	}
}

// indexScopes proposes the scopes of all records. It misses none: a record that is written meanwhile indexes its own scope.
func (e expiry) indexScopes(ctx context.Context) error {
	seen := map[string]bool{}
	for from := []byte(nil); ctx.Err() == nil; {
		scopes, next, err := e.store.RecordScopes(from, indexedAtOnce)
		if err != nil {
			return err
		}
		if len(seen) > maxSeenScopes {
			clear(seen)
		}
		op := &fsmpb.IndexScopes{Complete: next == nil}
		for _, scope := range scopes {
			if !seen[scope] {
				seen[scope], op.Scopes = true, append(op.Scopes, scope)
			}
		}
		if len(op.Scopes) > 0 || op.Complete {
			if err := e.proposeScopes(ctx, op); err != nil || op.Complete {
				return err
			}
		}
		from = next
	}
	return ctx.Err()
}

// proposeScopes puts one page through the log, and rests.
func (e expiry) proposeScopes(ctx context.Context, op *fsmpb.IndexScopes) error {
	begin := time.Now()
	within, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	a := e.access()
	a.Op = &fsmpb.Access_IndexScopes{IndexScopes: op}
	results, _, err := e.do(within, []*fsmpb.Access{a})
	if err != nil {
		return err
	}
	if outcome := results[0].GetOutcome(); outcome != fsmpb.Outcome_OUTCOME_GRANTED {
		return fmt.Errorf("the log answered %v", outcome)
	}
	sleep.For(ctx, expiryRest*time.Since(begin))
	return nil
}
