package fsm_test

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestNobodyRemovesRowsAlone: it takes an auditor's archive, an operator's setting, and a week.
func TestNobodyRemovesRowsAlone(t *testing.T) {
	testpace.Costly(t)
	const (
		granted, denied, invalid = fsmpb.Outcome_OUTCOME_GRANTED, fsmpb.Outcome_OUTCOME_DENIED, fsmpb.Outcome_OUTCOME_INVALID
		week                     = int64(7 * 24 * time.Hour)
	)
	b := newCluster(t)
	archived, remove := fsmtest.AuditArchived, fsmtest.AuditRemove
	var lists []*fsmpb.Access
	for range audit.RemovalUnit {
		lists = append(lists, b.Access(mainID, &fsmpb.Access{Op: &fsmpb.Access_AuditTail{AuditTail: &fsmpb.AuditTail{}}}))
	}
	b.All(granted, lists...)
	old := b.Now
	b.Now += week + int64(time.Hour)
	b.One(nodeID, remove(audit.RemovalUnit, old), invalid) // nobody allows it
	b.One(operID, settingsSet("audit_keep", "24h"), invalid)
	b.Set("audit_keep", "168h")
	b.One(nodeID, remove(audit.RemovalUnit, old), invalid) // nothing is archived
	b.One(operID, archived(audit.RemovalUnit), denied)
	b.One(fsmtest.Auditor, archived(b.State().Size+100), invalid)
	b.One(fsmtest.Auditor, archived(audit.RemovalUnit+1), granted)
	b.One(fsmtest.Auditor, archived(1), granted) // another archive, which is behind
	b.One(fsmtest.Auditor, remove(audit.RemovalUnit, old), denied)
	b.One(nodeID, remove(audit.RemovalUnit, b.Now-week/2), invalid) // too new
	b.One(nodeID, remove(audit.RemovalUnit+1, old), invalid)
	b.One(nodeID, remove(2*audit.RemovalUnit, old), invalid)
	if n := b.State().RemovedRows; n != 0 {
		t.Fatalf("%d rows are removed", n)
	}
	b.One(nodeID, remove(audit.RemovalUnit, old), granted)
	if n := b.State().RemovedRows; n != audit.RemovalUnit {
		t.Fatalf("%d rows are removed", n)
	}
}

func settingsSet(name, value string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: name, Value: value}}}
}
