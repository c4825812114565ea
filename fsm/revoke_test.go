package fsm_test

import (
	"math"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

func revokeBefore(subject string, before int64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: subject, IssuedBefore: before}}}
}

// TestLogDecidesRevocations: the entry node's own checks are not enough, since it may lag.
func TestLogDecidesRevocations(t *testing.T) {
	const blocked, refused = fsmpb.Outcome_OUTCOME_BLOCKED, fsmpb.Outcome_OUTCOME_INVALID
	b := newCluster(t)
	b.All(ok, b.Access(operID, raise(2, 1)))
	b.One(provID, bind("k", agentScope, "key", bound("api.own.io", "/v1")), ok)
	useIssued := func(agent, broker int64) *fsmpb.Access {
		a := use("k", "api.own.io", "/v1")
		a.Issued, a.BrokerIssued = agent, broker
		return a
	}
	b.One(operID, revokeBefore("agent/acme", 100), ok)
	b.One(operID, revokeBefore(useIssued(0, 0).GetUse().GetBroker(), 200), ok)
	b.One(operID, revokeBefore("agent/acme", 50), ok)
	b.One(operID, revokeBefore("agent/acme", math.MaxInt64), refused)
	b.One(operID, revokeBefore(operID, 100), refused)
	b.One(operID, revokeBefore(nodeID, 100), refused)

	b.One(mainID, useIssued(100, 200), ok)
	b.One(mainID, useIssued(99, 200), blocked)
	b.One(mainID, useIssued(0, 200), blocked)
	b.One(mainID, useIssued(100, 199), blocked)
}

func TestRevocationsAndBackupClassNeedLevel2(t *testing.T) {
	b := newCluster(t)
	for level, want := range []fsmpb.Outcome{fsmpb.Outcome_OUTCOME_INVALID, fsmpb.Outcome_OUTCOME_INVALID, ok} {
		b.All(ok, b.Access(operID, raise(uint32(level), 1)))
		rule := &fsmpb.IdentityRule{Id: "spiffe://" + fsmtest.TrustDomain + "/vm/b", Class: "backup", Name: "b"}
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: rule}}}, want)
		_, unknown := b.State().Caller("spiffe://" + fsmtest.TrustDomain + "/hexr/backup/b")
		for _, err := range []error{unknown, b.State().Validate(b.Access(operID, revokeBefore(mainID, 1)))} {
			if (err == nil) != (want == ok) {
				t.Errorf("level %d: %v", level, err)
			}
		}
	}
}
