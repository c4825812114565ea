package store

import (
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

// TestCountsSurvive spends a cap across a restart, a checkpoint as snapshots and backups carry it, and a new storage key.
func TestCountsSurvive(t *testing.T) {
	b := keyCluster(t)
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: 3, Joins: 2}}}, ok)
	b.One(fsmtest.Provisioner, fsmtest.Bind("k", fsmtest.AgentScope, "key", fsmtest.For("a.example", "")), ok)
	b.One(fsmtest.Provisioner, &fsmpb.Access{Op: &fsmpb.Access_SetLimit{SetLimit: &fsmpb.SetLimit{
		Path: "k", Scope: fsmtest.AgentScope, Requests: new(uint64(3)), Per: "month",
	}}}, ok)
	use := func(want fsmpb.Outcome) { b.One(fsmtest.Main, fsmtest.Use("k", "a.example", "/"), want) }
	use(ok)
	b.reopen(nil)
	use(ok)
	b.restore()
	use(ok)
	b.activateIn(seal.StorageKey, 8)
	for done := false; !done; {
		var err error
		if done, err = b.store.Reseal(); err != nil {
			t.Fatal(err)
		}
	}
	use(fsmpb.Outcome_OUTCOME_QUOTA)
}
