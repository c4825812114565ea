package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

type outlines map[string]fsm.Outline

func (o outlines) Get(scope string) (fsm.Outline, bool) {
	outline, found := o[scope]
	return outline, found
}

func (o outlines) Add(scope string, outline fsm.Outline) bool {
	o[scope] = outline
	return false
}

// listAsRole reads all pages, and returns the number of records that they took.
func (b bench) listAsRole(q fsm.ListQuery) (secrets []*fsmpb.Secret, looked int) {
	q.Scopes, q.IncludeDeleted = []string{researScope, agentScope, tenantScope}, true
	for {
		page := b.list(q)
		secrets, looked = append(secrets, page.Secrets...), looked+page.Looked
		if q.After = page.Next; q.After == "" {
			return secrets, looked
		}
	}
}

func scopedPaths(secrets []*fsmpb.Secret) (paths []string) {
	for _, s := range secrets {
		paths = append(paths, s.GetPath()+" of "+s.GetScope())
	}
	return paths
}

func TestBriefListCostsTheSameBesideMoreSecrets(t *testing.T) {
	cost := func(others int) int {
		b := newCluster(t)
		var puts []*fsmpb.Access
		for i := range others {
			puts = append(puts, b.Access(provID, put(fmt.Sprintf("customer%d/token", i), tenantScope, "v")))
		}
		b.Do(puts...)
		b.One(mainID, put("TOKEN", agentScope, "v"), ok)
		b.One(provID, bind("keys/openai", tenantScope, "sk-1234", bound("api.openai.com", "/v1")), ok)
		want := []string{"TOKEN of " + agentScope, "customer7/token of " + tenantScope, "keys/openai of " + tenantScope}
		q := fsm.ListQuery{Limit: 1000, Outlines: outlines{}, Paths: []string{"customer7/token", "no/such"}}

		first, _ := b.listAsRole(q) // it makes the outlines, over several pages
		if got := scopedPaths(first); slices.ContainsFunc(want, func(path string) bool { return !slices.Contains(got, path) }) {
			t.Errorf("beside %d secrets, the first list lacks one of %q", others, want)
		}
		b.One(provID, put("customer8/token", tenantScope, "changed"), ok)
		second, looked := b.listAsRole(q)
		if got := scopedPaths(second); !slices.Equal(got, want) {
			t.Errorf("beside %d secrets, the list has %d instead of %q", others, len(got), want)
		}
		return looked
	}
	if few, many := cost(90), cost(3500); few != many {
		t.Errorf("the list reads %d records beside 90 secrets, and %d beside 3,500", few, many)
	}
}

// TestBriefListOfHiddenKeysCostsNoMore: looking for each of them in every scope would triple the cost.
func TestBriefListOfHiddenKeysCostsNoMore(t *testing.T) {
	b := newCluster(t)
	var puts []*fsmpb.Access
	for i := range 600 {
		puts = append(puts, b.Access(provID, bind(fmt.Sprintf("customer%d/token", i), tenantScope, "sk-1234", bound("a.test", "/v1"))))
	}
	b.Do(puts...)
	q := fsm.ListQuery{Limit: 1000, Outlines: outlines{}}
	b.listAsRole(q) // it makes the outlines
	_, full := b.listAsRole(fsm.ListQuery{Limit: 1000})
	if secrets, brief := b.listAsRole(q); len(secrets) != len(puts) || brief > full {
		t.Errorf("the brief list has %d secrets, and reads %d records instead of %d", len(secrets), brief, full)
	}
}

// TestBriefListFollowsChanges compares it with the full list, also after the change log was trimmed.
func TestBriefListFollowsChanges(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		b, cache := issuing(t), outlines{}
		b.Set("changes_kept", "16")
		for range rapid.IntRange(1, 6).Draw(r, "lists") {
			for range rapid.SampledFrom([]int{1, 3, 90}).Draw(r, "changes") {
				path := rapid.SampledFrom([]string{"A", "a/1", "a/2", "b/1", "b/c/1", "named/1"}).Draw(r, "path")
				scope := rapid.SampledFrom([]string{researScope, agentScope, tenantScope}).Draw(r, "scope")
				changes := []*fsmpb.Access{
					put(path, scope, "v"), bind(path, scope, "sk-1234", bound("a.test", "/v1")), putRole(path, scope, awsRole("sts.amazonaws.com")),
					del(path, scope), undel(path, scope), destroy(path, scope, 0),
				}
				b.Do(b.Access(provID, changes[rapid.IntRange(0, len(changes)-1).Draw(r, "change")]))
			}
			all, _ := b.listAsRole(fsm.ListQuery{Limit: 1000})
			brief, _ := b.listAsRole(fsm.ListQuery{Limit: rapid.IntRange(1, 20).Draw(r, "limit"), Outlines: cache, Paths: []string{"named/1"}})
			paths := map[string]bool{"named/1": true}
			for _, s := range slices.Concat(all, brief) {
				paths[s.GetPath()] = paths[s.GetPath()] || !strings.Contains(s.GetPath(), "/") || s.GetBinding() != nil || s.GetRole() != nil ||
					s.GetDeletedAt() != 0 || slices.Contains(brief, s) // each path has all of its copies
			}
			want := slices.DeleteFunc(all, func(s *fsmpb.Secret) bool { return !paths[s.GetPath()] })
			if !slices.Equal(scopedPaths(brief), scopedPaths(want)) {
				r.Fatalf("got %q, want %q", scopedPaths(brief), scopedPaths(want))
			}
		}
	})
}
