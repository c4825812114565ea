package fsm_test

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func delVersion(n uint64) *fsmpb.Access { return delVersionOf("k", agentScope, n) }

func delVersionOf(path, scope string, n uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_DeleteVersion{DeleteVersion: &fsmpb.OneVersion{Path: path, Scope: scope, Version: n}}}
}

func undelVersion(n uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_UndeleteVersion{UndeleteVersion: &fsmpb.OneVersion{Path: "k", Scope: agentScope, Version: n}}}
}

// afterWrites returns a cluster at level 4, in which the caller has made these changes.
func afterWrites(t *testing.T, caller string, changes ...*fsmpb.Access) bench {
	t.Helper()
	b := newCluster(t)
	b.One(operID, raise(4, 1), ok)
	for _, a := range changes {
		b.One(caller, a, ok)
	}
	return b
}

func TestDeletedVersionReleasesNothing(t *testing.T) {
	type steps = []*fsmpb.Access
	plain := func(more ...*fsmpb.Access) steps { return append(steps{put("k", agentScope, "v")}, more...) }
	leased := func(more ...*fsmpb.Access) steps { return append(plain(begin("k", agentScope, time.Minute)), more...) }
	grant := func() steps { return steps{putAs(oauthGrant, exchanged(refreshToken))} }
	token := &fsmpb.Access{Op: &fsmpb.Access_IssueToken{IssueToken: &fsmpb.IssueToken{Path: "k"}}}
	for name, c := range map[string]struct {
		before steps
		caller string
		try    *fsmpb.Access
		want   fsmpb.Outcome // after the undelete
	}{
		"get":           {plain(), mainID, get("k", "", 0), ok},
		"get by number": {plain(put("k", agentScope, "v2")), mainID, get("k", "", 1), ok},
		"use":           {steps{bind("k", agentScope, "key", bound("api.example", ""))}, mainID, use("k", "api.example", "/"), ok},
		"cloud token":   {steps{putRole("k", agentScope, awsRole("sts.amazonaws.com"))}, mainID, token, fsmpb.Outcome_OUTCOME_NO_ISSUER},
		"renewal":       {grant(), mainID, renewBegin(agentScope, 1), ok},
		"client secret": {grant(), provID, setClientSecret("s"), ok},
		"rollback":      {plain(put("k", agentScope, "v2")), provID, rollback(0), ok},
		"begin":         {plain(), provID, begin("k", agentScope, time.Minute), ok},
		"stage":         {leased(), provID, stage("k", agentScope, 1, "v2"), ok},
		"commit":        {leased(stage("k", agentScope, 1, "v2")), provID, commit("k", agentScope, 1, 2), ok},
	} {
		t.Run(name, func(t *testing.T) {
			b := afterWrites(t, provID, append(c.before, delVersion(1))...)
			r := b.One(c.caller, proto.CloneOf(c.try), none)
			if r.GetReason() != fsmpb.Reason_REASON_VERSION_DELETED || r.GetSecret().GetSealed() != nil {
				t.Errorf("the refusal is %v", r)
			}
			b.One(mainID, undelVersion(1), no) // it is a provisioner's
			b.One(provID, undelVersion(1), ok)
			b.One(mainID, delVersion(1), no)
			b.One(c.caller, c.try, c.want)
		})
	}
}

func TestDeletedVersionIsStored(t *testing.T) {
	b := afterWrites(t, mainID, put("k", agentScope, "v1"))
	index := b.Index
	b.One(mainID, delVersion(0), ok)
	b.wantRow(audit.OpDelete, "one version")
	b.One(mainID, delVersion(1), ok)
	b.Now += 1000 * int64(time.Hour)
	b.One(nodeID, sweep(), ok)
	b.Set("agent_secrets_max", "1")
	b.One(mainID, put("other", agentScope, "v"), full)
	b.One(mainID, put("k", agentScope, "v2"), ok)
	b.One(mainID, undelVersion(1), ok)
	b.One(mainID, get("k", "", 1), ok)
	if got := b.Changes(index, agentScope); !slices.Equal(got, []fsmpb.Change_Kind{fsmpb.Change_KIND_DELETE, fsmpb.Change_KIND_PUT, fsmpb.Change_KIND_UNDELETE}) {
		t.Errorf("watchers see %v", got)
	}

	b.Set("versions_kept", "2")
	for _, a := range []*fsmpb.Access{delVersion(1), delVersion(2), put("k", agentScope, "v3"), destroy("k", agentScope, 2)} {
		b.One(mainID, a, ok)
	}
	b.One(mainID, undelVersion(1), none)
	b.One(mainID, undelVersion(2), none)
	if n := b.stored(fsm.TableValue); n != 1 {
		t.Errorf("%d values are left after a prune and a destroy", n)
	}
}

func TestDeletedVersionShadowsLikeADeletedSecret(t *testing.T) {
	b := afterWrites(t, mainID, put("dir/k", researScope, "own"), put("dir/k", agentScope, "shared"), put("only", researScope, "own"))
	brief := fsm.ListQuery{Limit: 100, Outlines: outlines{}}
	b.listAsRole(brief)
	b.One(writerID, get("only", "", 0), no)
	b.One(researID, delVersionOf("only", researScope, 0), ok)
	b.One(writerID, get("only", "", 0), none)

	b.One(researID, delVersionOf("dir/k", researScope, 0), ok)
	b.One(researID, get("dir/k", "", 0), none)
	if secrets, _ := b.listAsRole(brief); secrets[0].GetPath() != "dir/k" || !secrets[0].GetVersionDeleted() || secrets[0].GetDeletedAt() == 0 {
		t.Errorf("a brief list has %v", secrets)
	}
}

func TestUndeleteMovesNoValueUnderAnotherBinding(t *testing.T) {
	b := afterWrites(t, provID, put("k", agentScope, "readable"), delVersion(1), bind("k", agentScope, "real", bound("api.example", "")), delVersion(2),
		bind("k", agentScope, "dummy", bound("other.example", "")), delVersion(3), undelVersion(1), undelVersion(2))
	b.One(mainID, use("k", "other.example", "/"), none)
	b.One(mainID, get("k", "", 1), brokered)
	b.One(mainID, get("k", "", 2), brokered)
	b.One(provID, rollback(2), no)
	b.One(mainID, put("k", agentScope, "own"), no)
}

func TestDeletedVersionIsNeverOverdue(t *testing.T) {
	b := afterWrites(t, mainID, put("k", agentScope, "v"), schedule("k", agentScope, time.Hour), delVersion(0))
	b.Now += 2 * int64(time.Hour)
	for want, then := range []*fsmpb.Access{undelVersion(1), delVersion(1)} {
		if b.One(nodeID, sweep(), ok); int(b.State().Overdue) != want {
			t.Errorf("%d secrets are overdue, want %d", b.State().Overdue, want)
		}
		b.One(mainID, then, ok)
	}
}

func TestRenewalKeepsADeletion(t *testing.T) {
	b := afterWrites(t, provID, putAs(oauthGrant, exchanged(refreshToken)), setClientSecret("s"), delVersion(2))
	if b.One(mainID, use("k", "api.example", "/"), ok).GetSecret().GetClientSecret() != nil {
		t.Error("a deleted client secret was released")
	}
	b.One(mainID, renewBegin(agentScope, 1), ok)
	b.One(provID, delVersion(0), ok)
	b.One(brokerID, renewCommit(agentScope, 1, "new"), ok)
	b.One(mainID, use("k", "api.example", "/"), none)
	b.One(provID, undelVersion(3), ok)
	b.One(mainID, use("k", "api.example", "/"), ok)
}

func TestDeletedVersionIsCurrentOnlyForVault(t *testing.T) {
	for _, c := range []struct {
		vault    bool
		expected uint64
		want     fsmpb.Outcome
	}{{false, 0, ok}, {false, 1, clash}, {true, 0, clash}, {true, 1, ok}} {
		b, next := afterWrites(t, mainID, put("k", agentScope, "v1"), delVersion(0)), put("k", agentScope, "v2")
		next.GetPut().ExpectedVersion, next.GetPut().VaultCas = &c.expected, c.vault
		b.One(mainID, next, c.want)
	}
}
