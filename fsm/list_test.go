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

// TestSmallPageOfHiddenSecrets: a page of one secret costs about what a large page
// does where it must pass deleted ones, and passes a bounded number of them.
func TestSmallPageOfHiddenSecrets(t *testing.T) {
	b := newCluster(t)
	const hidden = 1000 + 200
	var puts, deletes []*fsmpb.Access
	for i := range hidden {
		path := fmt.Sprintf("p/%04d", i)
		puts = append(puts, b.Access(mainID, put(path, agentScope, "v")))
		deletes = append(deletes, b.Access(mainID, del(path, agentScope)))
	}
	b.Do(puts...)
	b.Do(deletes...)
	b.One(mainID, put("p/last", agentScope, "v"), ok)
	list := func(limit int, after string) fsm.ListPage {
		return b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: limit, After: after})
	}
	first := list(1, "")
	if len(first.Secrets) != 0 || first.Next == "" || first.Looked != 1000 {
		t.Fatalf("the first page has %d secrets after %d looks, next %q", len(first.Secrets), first.Looked, first.Next)
	}
	if second := list(1, first.Next); len(second.Secrets) != 1 || second.Next != "" {
		t.Fatalf("the second page has %d secrets, next %q", len(second.Secrets), second.Next)
	}
	small := testing.AllocsPerRun(3, func() { list(1, "") })
	large := testing.AllocsPerRun(3, func() { list(1000, "") })
	if small > 1.5*large {
		t.Errorf("a page of one allocates %.0f times, a page of 1000 %.0f times", small, large)
	}
}

func TestListPages(t *testing.T) {
	b := newCluster(t)
	var want []string
	for i := range 500 {
		path := fmt.Sprintf("p/%03d", (i*317)%500)
		b.One(mainID, put(path, agentScope, "v"), ok)
		want = append(want, fmt.Sprintf("p/%03d of %s", i, agentScope))
	}
	b.One(provID, put("other", tenantScope, "v"), ok)
	b.One(provID, put("p/shared", tenantScope, "v"), ok)
	want = append(want, "p/shared of "+tenantScope)
	for _, limit := range []int{1, 7, 128, 1000} {
		var got []string
		after := ""
		for {
			page := b.list(fsm.ListQuery{Scopes: []string{researScope, agentScope, tenantScope}, Prefix: "p/", After: after, Limit: limit})
			for _, s := range page.Secrets {
				got = append(got, s.GetPath()+" of "+s.GetScope())
			}
			if after = page.Next; after == "" {
				break
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("limit %d: %d secrets, or others than were put", limit, len(got))
		}
	}
	for i := range 500 {
		b.One(mainID, destroy(fmt.Sprintf("p/%03d", i), agentScope, 0), ok)
	}
	if page := b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: 10, IncludeDeleted: true}); len(page.Secrets) != 0 {
		t.Fatal("destroyed secrets are listed")
	}
}

// TestListFolders compares the pages of a folder with what a plain listing of the same secrets implies.
func TestListFolders(t *testing.T) {
	scopes := []string{agentScope, tenantScope}
	rapid.Check(t, func(rt *rapid.T) {
		b := newCluster(t)
		for _, path := range rapid.SliceOfN(rapid.StringMatching(`(a|a-|a0|z)(/(a|a-|a0|z)){0,3}`), 0, 80).Draw(rt, "paths") {
			scope := rapid.SampledFrom(scopes).Draw(rt, "scope")
			if b.One(provID, put(path, scope, "v"), ok); rapid.Bool().Draw(rt, "deleted") {
				b.One(provID, del(path, scope), ok)
			}
		}
		q := fsm.ListQuery{Scopes: scopes, Prefix: rapid.SampledFrom([]string{"", "a", "a/", "z/a/"}).Draw(rt, "prefix"), Limit: 1000}
		var want, got []string
		for _, s := range b.list(q).Secrets {
			name, _, nested := strings.Cut(s.GetPath()[len(q.Prefix):], "/")
			if folder := q.Prefix + name + "/"; !nested {
				want = append(want, s.GetPath())
			} else if !slices.Contains(want, folder) {
				want = append(want, folder)
			}
		}
		q.Folders, q.Limit = true, rapid.IntRange(1, 10).Draw(rt, "limit")
		for more := true; more; more = q.After != "" {
			page := b.list(q)
			got, q.After = append(got, page.Folders...), page.Next
			for _, s := range page.Secrets {
				got = append(got, s.GetPath())
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			rt.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestListSkipsAFoldersContents(t *testing.T) {
	b := newCluster(t)
	for i := range 300 {
		b.One(mainID, put(fmt.Sprintf("%d/%d", i%3, i), agentScope, "v"), ok)
	}
	page := b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: 10, Folders: true})
	if !slices.Equal(page.Folders, []string{"0/", "1/", "2/"}) || page.Looked != 3 || page.Next != "" {
		t.Errorf("%+v", page)
	}
}
