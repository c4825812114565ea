package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// reads is what a get of the version returns.
func (b bench) reads(who string, version uint64, want string) {
	b.T.Helper()
	r := b.One(who, get("k", "", version), ok)
	if string(r.GetSecret().GetSealed()) != "sealed "+want {
		b.T.Fatalf("a get of version %d gives %q, want %q", version, r.GetSecret().GetSealed(), want)
	}
}

func TestRotate(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, begin("k", agentScope, time.Minute), none)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	st := b.One(mainID, begin("k", agentScope, time.Minute), ok).GetRotation()
	if st.GetGeneration() != 1 || st.GetCurrent() != 1 || st.GetPending() != 0 || st.GetResumed() {
		t.Fatalf("begin: %v", st)
	}
	held := b.One(researID, begin("k", agentScope, time.Minute), clash)
	if held.GetReason() != fsmpb.Reason_REASON_LEASE_HELD {
		t.Error("a second rotator is not told that the lease is held")
	}
	if p := b.One(mainID, stage("k", agentScope, 1, "v2"), ok).GetRotation().GetPending(); p != 2 {
		t.Fatalf("pending is %d", p)
	}
	b.reads(researID, 0, "v1")
	b.reads(mainID, 2, "v2")
	b.One(researID, get("k", "", 2), none) // not the holder of the lease
	b.One(researID, commit("k", agentScope, 1, 2), clash)
	b.One(mainID, commit("k", agentScope, 1, 1), clash)
	done := b.One(mainID, commit("k", agentScope, 1, 2), ok).GetRotation()
	if done.GetCurrent() != 2 || done.GetPrevious() != 1 || done.GetPreviousUntil() != b.Now+int64(time.Hour) {
		t.Fatalf("commit: %v", done)
	}
	b.reads(researID, 0, "v2")
	b.reads(researID, 1, "v1")
	b.Now += int64(time.Hour)
	b.One(researID, get("k", "", 1), none) // also before the sweep
	b.One(nodeID, sweep(), ok)
	b.reads(researID, 0, "v2")
	list := b.One(mainID, &fsmpb.Access{Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: "k"}}}, ok).GetVersionList().GetVersions()
	if len(list) != 2 || !list[0].GetDestroyed() || list[0].GetCurrent() || !list[1].GetCurrent() || list[1].GetPending() {
		t.Errorf("versions: %v", list)
	}
	b.One(mainID, abort("k", agentScope, 1), clash)
}

// TestRotateTakenOver: who comes after a rotator that went away sees its pending
// version; who comes back late changes nothing.
func TestRotateTakenOver(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 1, "v2"), ok)
	b.Now += int64(time.Minute)
	withoutGrace := begin("k", agentScope, time.Minute)
	withoutGrace.GetRotateBegin().Grace = 0
	st := b.One(researID, withoutGrace, ok).GetRotation()
	if st.GetGeneration() != 2 || st.GetPending() != 2 || !st.GetResumed() {
		t.Fatalf("taken over: %v", st)
	}
	b.One(mainID, commit("k", agentScope, 1, 2), clash)
	b.One(mainID, stage("k", agentScope, 1, "late"), clash)
	b.One(mainID, get("k", "", 2), none)
	b.reads(researID, 2, "v2")
	b.One(researID, stage("k", agentScope, 2, "v3"), ok) // discards what was pending
	b.One(researID, get("k", "", 2), none)
	b.One(researID, commit("k", agentScope, 2, 2), clash)
	keep := begin("k", agentScope, time.Hour)
	keep.GetRotateBegin().Generation = 2
	b.One(researID, keep, ok)
	b.Now += 2 * int64(time.Minute)
	b.One(mainID, begin("k", agentScope, time.Minute), clash) // the lease was kept
	b.One(researID, commit("k", agentScope, 2, 3), ok)
	b.reads(mainID, 0, "v3")
	b.One(mainID, get("k", "", 1), none) // no grace
}

// TestCommitAfterTheCurrentVersionIsDestroyed: the commit succeeds, because the service may already have the staged value. The
// destroyed version gets no grace period, so the rotator is not told that it can still be read.
func TestCommitAfterTheCurrentVersionIsDestroyed(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 1, "v2"), ok)
	b.One(mainID, destroy("k", agentScope, 1), ok)
	done := b.One(mainID, commit("k", agentScope, 1, 2), ok).GetRotation()
	if done.GetCurrent() != 2 || done.GetPrevious() != 0 || done.GetPreviousUntil() != 0 {
		t.Errorf("commit: %v, want version 2 and no previous one", done)
	}
	b.reads(mainID, 0, "v2")
	b.One(mainID, get("k", "", 1), none)
}

// TestHeadStoresCurrentOnlyIfItIsNotTheLatest: a get would find the same version if the head always stored its number. But the
// nodes of all releases must write the same row for the same entry.
func TestHeadStoresCurrentOnlyIfItIsNotTheLatest(t *testing.T) {
	b := newCluster(t)
	wantStored := func(after string, latest, current uint64) {
		t.Helper()
		if h := b.head(); h.GetVersion() != latest || h.GetCurrent() != current {
			t.Errorf("after %s, the head has version %d and current %d, want %d and %d", after, h.GetVersion(), h.GetCurrent(), latest, current)
		}
	}
	b.One(mainID, put("k", agentScope, "v1"), ok)
	wantStored("a put", 1, 0)
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 1, "v2"), ok)
	wantStored("a stage", 2, 1)
	b.One(mainID, commit("k", agentScope, 1, 2), ok)
	wantStored("a commit", 2, 0)
}

// TestRotateAgainstOthers: a put in between wins, a deletion ends nothing, a
// destruction everything.
func TestRotateAgainstOthers(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 1, "v2"), ok)
	again := put("k", agentScope, "v3")
	one := uint64(1)
	again.GetPut().ExpectedVersion = &one // the current one, not the latest number
	b.One(researID, again, ok)
	b.reads(mainID, 0, "v3")
	if c := b.One(mainID, commit("k", agentScope, 1, 2), clash); c.GetReason() != fsmpb.Reason_REASON_PUT_MEANWHILE {
		t.Errorf("commit after a put: %v", c)
	}
	b.One(mainID, abort("k", agentScope, 1), ok)
	b.reads(mainID, 0, "v3")
	b.One(mainID, get("k", "", 2), none)

	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 2, "v4"), ok)
	b.One(mainID, abort("k", agentScope, 2), ok)
	b.reads(mainID, 0, "v3") // what was given up has the latest number
	b.One(mainID, put("k", agentScope, "v5"), ok)
	b.reads(mainID, 0, "v5")
	b.reads(mainID, 5, "v5")

	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 3, "v6"), ok)
	b.One(mainID, del("k", agentScope), ok)
	b.One(mainID, commit("k", agentScope, 3, 6), none)
	b.One(mainID, undel("k", agentScope), ok)
	b.reads(mainID, 0, "v5")
	b.One(mainID, destroy("k", agentScope, 6), ok)
	b.One(mainID, commit("k", agentScope, 3, 6), clash) // what was pending is destroyed, and the rotation over
	b.reads(mainID, 0, "v5")

	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 4, "v7"), ok)
	b.One(mainID, destroy("k", agentScope, 0), ok)
	b.One(mainID, commit("k", agentScope, 4, 7), none)
	b.One(mainID, put("k", agentScope, "v8"), ok)
	b.reads(mainID, 8, "v8")
}

// TestRotateKeepsWhoOwns: who may put may rotate, and what people provided is
// rotated by people alone.
func TestRotateKeepsWhoOwns(t *testing.T) {
	b := newCluster(t)
	b.One(provID, put("k", agentScope, "v1"), ok)
	b.One(mainID, begin("k", agentScope, time.Minute), no)
	b.One(provID, begin("k", agentScope, time.Minute), ok)
	b.One(provID, stage("k", agentScope, 1, "v2"), ok)
	b.One(provID, commit("k", agentScope, 1, 2), ok)
	b.reads(mainID, 0, "v2")
	b.One(mainID, put("k", agentScope, "mine"), no)

	b.One(mainID, put("own", agentScope, "v1"), ok)
	b.One(provID, begin("own", agentScope, time.Minute), ok)
	b.One(provID, stage("own", agentScope, 1, "theirs"), ok)
	b.Now += int64(time.Minute)
	st := b.One(mainID, begin("own", agentScope, time.Minute), ok).GetRotation()
	if st.GetPending() != 0 || st.GetResumed() {
		t.Errorf("an agent took over what a provisioner made: %v", st)
	}
	for _, who := range []string{otherID, foreign, operID, audID} {
		b.One(who, begin("own", agentScope, time.Minute), no)
	}
	b.One(researID, put("own", researScope, "narrow"), ok)
	b.One(mainID, abort("own", agentScope, 2), ok)
	b.One(researID, begin("own", agentScope, time.Minute), fsmpb.Outcome_OUTCOME_SHADOWED)
}

// TestRotateReplays: each step under the same request id is done once.
func TestRotateReplays(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	for i, step := range []func() *fsmpb.Access{
		func() *fsmpb.Access { return begin("k", agentScope, time.Minute) },
		func() *fsmpb.Access { return stage("k", agentScope, 1, "v2") },
		func() *fsmpb.Access { return commit("k", agentScope, 1, 2) },
		func() *fsmpb.Access { return begin("k", agentScope, time.Minute) },
		func() *fsmpb.Access { return abort("k", agentScope, 2) },
		func() *fsmpb.Access { return schedule("k", agentScope, time.Hour) },
	} {
		id := []byte(fmt.Sprintf("%016d", i))
		first, again := step(), step()
		first.RequestId, again.RequestId = id, id
		a := b.One(mainID, first, ok).GetRotation()
		r := b.One(mainID, again, fsmpb.Outcome_OUTCOME_REPLAYED).GetRotation()
		if a.String() != r.String() {
			t.Errorf("step %d: %v, again %v", i, a, r)
		}
	}
	b.reads(mainID, 0, "v2")
}

func TestVersionsKeptSparesARotation(t *testing.T) {
	b := newCluster(t)
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "versions_kept", Value: "1"}}}, ok)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 1, "v2"), ok)
	b.reads(mainID, 0, "v1")
	b.One(mainID, commit("k", agentScope, 1, 2), ok)
	b.reads(mainID, 1, "v1")
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 2, "v3"), ok)
	b.One(mainID, put("k", agentScope, "v4"), ok) // prunes nothing that a rotation needs
	b.reads(mainID, 1, "v1")
	b.reads(mainID, 3, "v3")
	b.One(mainID, abort("k", agentScope, 2), ok)
	expiring := put("k", agentScope, "v5") // it has an end too, but no rotation replaced it
	expiring.GetPut().Ttl = int64(time.Minute)
	b.One(mainID, expiring, ok)
	b.One(mainID, get("k", "", 4), none)
	b.reads(mainID, 1, "v1")
	b.Now += int64(time.Hour)
	b.One(nodeID, sweep(), ok)
	b.One(mainID, put("k", agentScope, "v6"), ok)
	if n := len(b.One(mainID, &fsmpb.Access{Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: "k"}}}, ok).GetVersionList().GetVersions()); n != 1 {
		t.Errorf("%d versions are kept", n)
	}
}

func TestSchedule(t *testing.T) {
	b := newCluster(t)
	const day = 24 * time.Hour
	scheduled := put("k", agentScope, "v1")
	period := int64(90 * day)
	scheduled.GetPut().Rotation = &period
	b.One(mainID, scheduled, ok)
	overdue := func(want uint64, paths ...string) {
		t.Helper()
		b.One(nodeID, sweep(), ok)
		page := b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: 10, Overdue: true})
		if b.State().Overdue != want {
			t.Fatalf("%d are overdue, want %d", b.State().Overdue, want)
		}
		var got []string
		for _, s := range page.Secrets {
			got = append(got, s.GetPath())
		}
		if !slices.Equal(got, paths) {
			t.Fatalf("overdue are %v, want %v", got, paths)
		}
	}
	b.Now += 89 * int64(day)
	overdue(0)
	b.One(mainID, put("k", agentScope, "v2"), ok) // a put is a rotation too
	b.Now += 2 * int64(day)
	overdue(0)
	b.Now += 88 * int64(day)
	overdue(1, "k")
	overdue(1, "k") // once
	b.One(mainID, del("k", agentScope), ok)
	overdue(0)
	b.One(mainID, undel("k", agentScope), ok)
	overdue(1, "k")
	b.One(mainID, begin("k", agentScope, time.Minute), ok)
	b.One(mainID, stage("k", agentScope, 1, "v3"), ok)
	overdue(1, "k")
	b.One(mainID, commit("k", agentScope, 1, 3), ok)
	overdue(0)
	due := b.One(mainID, schedule("k", agentScope, time.Hour), ok).GetRotation().GetDueAt()
	if due < b.Now || due > b.Now+int64(time.Hour) {
		t.Errorf("due at %d, now is %d", due, b.Now)
	}
	b.Now += int64(time.Hour)
	overdue(1, "k")
	b.One(mainID, schedule("k", agentScope, 0), ok)
	overdue(0)
	b.One(mainID, schedule("k", agentScope, time.Hour), ok)
	b.One(mainID, put("k", agentScope, "v4"), ok)
	b.One(mainID, destroy("k", agentScope, 0), ok)
	b.Now += int64(day)
	overdue(0)
	kinds := b.Changes(0, agentScope)
	if n := count(kinds, fsmpb.Change_KIND_OVERDUE); n != 3 {
		t.Errorf("%d times overdue: %v", n, kinds)
	}
}
