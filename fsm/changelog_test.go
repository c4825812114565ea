package fsm_test

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

func count[E comparable](s []E, e E) int {
	n := 0
	for _, x := range s {
		if x == e {
			n++
		}
	}
	return n
}

func TestChangesSayWhatHappened(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "v1"), ok)
	b.One(mainID, del("k", agentScope), ok)
	b.One(mainID, del("k", agentScope), none) // what is refused is no change
	b.One(mainID, undel("k", agentScope), ok)
	b.One(mainID, put("k", agentScope, "v2"), ok)
	b.One(mainID, destroy("k", agentScope, 1), ok)
	b.One(mainID, del("k", agentScope), ok)
	b.Now += 25 * int64(time.Hour)
	b.One(nodeID, sweep(), ok)
	b.One(otherID, put("k", "spiffe://hexr.cloud/agent/acme/other/*", "v"), ok)
	want := []fsmpb.Change_Kind{
		fsmpb.Change_KIND_PUT, fsmpb.Change_KIND_DELETE, fsmpb.Change_KIND_UNDELETE, fsmpb.Change_KIND_PUT,
		fsmpb.Change_KIND_DESTROY, fsmpb.Change_KIND_DELETE, fsmpb.Change_KIND_DESTROY,
	}
	if got := b.Changes(0, researScope, agentScope, tenantScope); !slices.Equal(got, want) {
		t.Errorf("changes: %v, want %v", got, want)
	}
}

// TestChangesPageByPage: whatever is drawn, reading from any place in any steps
// gives each change behind it once, in order, or says that some are gone.
func TestChangesPageByPage(t *testing.T) {
	b := newCluster(t)
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "changes_kept", Value: "16"}}}, ok)
	run := 0
	rapid.Check(t, func(rt *rapid.T) {
		run++
		agent := "spiffe://hexr.cloud/agent/acme/bot-" + strconv.Itoa(run)
		scopes := []string{agent + "/one", agent + "/two", agent + "/*"}
		begun := b.Index
		var places []fsm.Position
		perScope := map[string][]fsm.Position{}
		for range rapid.IntRange(1, 15).Draw(rt, "entries") {
			accesses := make([]*fsmpb.Access, rapid.SampledFrom([]int{0, 1, 3, 25}).Draw(rt, "accesses"))
			for i := range accesses {
				scope := rapid.SampledFrom(scopes).Draw(rt, "scope")
				accesses[i] = b.Access(provID, put("k", scope, "v"))
				p := fsm.Position{Index: b.Index + 1, Number: uint32(i + 1)}
				places, perScope[scope] = append(places, p), append(perScope[scope], p)
			}
			b.Do(accesses...)
		}
		after := fsm.PositionAfter(rapid.Uint64Range(begun, b.Index).Draw(rt, "after"))
		if len(places) > 0 && rapid.Bool().Draw(rt, "within") {
			after = rapid.SampledFrom(places).Draw(rt, "place")
		}
		gap := false
		for scope, of := range perScope {
			first := 0
			for n := range of {
				if n+1-first > 16+4 {
					first = n + 1 - 16
				}
			}
			gap = gap || first > 0 && after.Before(of[first-1])
			if rows := b.changeRows(scope); rows != len(of)-first {
				rt.Fatalf("%d changes of %d are in the store, want %d", rows, len(of), len(of)-first)
			}
		}
		want := slices.DeleteFunc(slices.Clone(places), func(p fsm.Position) bool { return !after.Before(p) })
		var got []fsm.Position
		q := fsm.ChangeQuery{Scopes: scopes, After: after, Upto: b.Index, Limit: rapid.IntRange(1, 5).Draw(rt, "limit")}
		for {
			page := b.changesOf(q)
			if page.Gap != gap {
				rt.Fatalf("gap is %t, want %t", page.Gap, gap)
			}
			for _, c := range page.Changes {
				got = append(got, fsm.Position{Index: c.GetPosition().GetIndex(), Number: c.GetPosition().GetNumber()})
			}
			if q.After = page.Next; !page.More {
				break
			}
		}
		if !gap && !slices.Equal(got, want) || gap && got != nil {
			rt.Fatalf("changes after %s: %v, want %v", after, got, want)
		}
		if q.After != fsm.PositionAfter(b.Index) {
			rt.Fatalf("the last page ends at %s", q.After)
		}
	})
}

// changesOf reads a page of changes.
func (b bench) changesOf(q fsm.ChangeQuery) (page fsm.ChangePage) {
	b.T.Helper()
	if err := b.Read(func(r fsm.Rows) (err error) {
		page, err = fsm.Changes(r, q)
		return err
	}); err != nil {
		b.T.Fatal(err)
	}
	return page
}

// changeRows is how many changes of a scope are kept.
func (b bench) changeRows(scope string) (n int) {
	log := b.Keys.Opaque("changes", scope)
	for key := range b.Machine.(*fsmtest.Model).Rows {
		if strings.HasPrefix(key, string(rune(fsm.TableChange))+string(log[:])) {
			n++
		}
	}
	return n
}

func TestPlaces(t *testing.T) {
	for _, s := range []string{"0", "7", "18446744073709551615", "7.1", "7.4294967294"} {
		if p, err := fsm.ParsePosition(s); err != nil || p.String() != s {
			t.Errorf("%q: %v, %v", s, p, err)
		}
	}
	for _, s := range []string{"", "x", "-1", "+1", "07", "7.", "7.x", ".1", "7.01", "7.4294967295", "18446744073709551616", "7 "} {
		if _, err := fsm.ParsePosition(s); err == nil {
			t.Errorf("%q is a place", s)
		}
	}
	if fsm.PositionAfter(7).Before(fsm.Position{Index: 7, Number: math.MaxUint32 - 1}) || !(fsm.Position{Index: 7, Number: 1}).Before(fsm.PositionAfter(7)) || !fsm.PositionAfter(7).Before(fsm.Position{Index: 8, Number: 1}) {
		t.Error("the order of places")
	}
}

func TestWatchIsGranted(t *testing.T) {
	b := newCluster(t)
	watch := func(scope string) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_Watch{Watch: &fsmpb.Watch{Prefix: "a", Scope: scope}}}
	}
	got := b.One(researID, watch(""), ok).GetListGrant().GetScopes()
	if !slices.Equal(got, []string{researScope, agentScope, tenantScope}) {
		t.Errorf("scopes: %v", got)
	}
	b.One(researID, watch(researScope), ok)
	b.One(writerID, watch(researScope), no)
	b.One(mainID, watch(researScope), no) // main can't read it
	b.One(foreign, watch(agentScope), no)
	b.One(provID, watch(agentScope), ok)
	b.One(provID, watch(""), fsmpb.Outcome_OUTCOME_INVALID)
	b.One(operID, watch(agentScope), ok)
	b.One(audID, watch(agentScope), no)
}

// BenchmarkChanges reads what changed in one agent's scopes, in a store where a
// hundred other scopes changed just as often.
func BenchmarkChanges(b *testing.B) {
	bench := newCluster(b)
	for i := range 150 {
		accesses := []*fsmpb.Access{bench.Access(mainID, put("k", agentScope, "v"))}
		for j := range 100 {
			scope := "spiffe://hexr.cloud/agent/acme/bot-" + strconv.Itoa(j) + "/*"
			accesses = append(accesses, bench.Access(provID, put("k", scope, "v"+strconv.Itoa(i))))
		}
		bench.Do(accesses...)
	}
	for _, behind := range []uint64{0, 1, 100} {
		b.Run(strconv.FormatUint(behind, 10)+"-new", func(b *testing.B) {
			q := fsm.ChangeQuery{
				Scopes: []string{researScope, agentScope, tenantScope}, After: fsm.PositionAfter(bench.Index - behind), Upto: bench.Index, Limit: 256,
			}
			for b.Loop() {
				if page := bench.changesOf(q); uint64(len(page.Changes)) != behind {
					b.Fatal(len(page.Changes))
				}
			}
		})
	}
}
