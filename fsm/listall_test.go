package fsm_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func listAll(scope string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_List{List: &fsmpb.List{Scope: scope, AllScopes: true}}}
}

func indexScopes(complete bool, scopes ...string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_IndexScopes{IndexScopes: &fsmpb.IndexScopes{Scopes: scopes, Complete: complete}}}
}

// allScopes returns "SCOPE PATH" for each secret of all pages.
func (b bench) allScopes(scope, prefix string, limit int) (found []string) {
	for q := (fsm.ListQuery{AllScopes: true, Scopes: []string{scope}, Prefix: prefix, Limit: limit}); ; {
		page := b.list(q)
		if len(page.Secrets) > limit || page.Looked > 1000 {
			b.T.Fatalf("a page of %d has %d secrets after %d looks", limit, len(page.Secrets), page.Looked)
		}
		for _, s := range page.Secrets {
			found = append(found, s.GetScope()+" "+s.GetPath())
		}
		if q.After = page.Next; q.After == "" {
			return found
		}
	}
}

func TestWhoListsAllScopes(t *testing.T) {
	b := newCluster(t)
	b.One(operID, raise(2, 1), ok)
	b.One(mainID, put("k", agentScope, "v"), ok)
	if b.State().Validate(b.Access(provID, listAll(tenantScope))) == nil || b.stored(fsm.TableDirectory) != 1 {
		t.Error("level 2 accepts the listing, or has an index")
	}
	b.One(operID, raise(3, 1), ok)
	b.One(nodeID, indexScopes(false, agentScope), ok)
	b.One(provID, indexScopes(true), no)
	b.One(provID, listAll(tenantScope), clash)
	b.One(nodeID, indexScopes(true), ok)
	for caller, want := range map[string]fsmpb.Outcome{
		provID: ok, operID: ok, mainID: no, audID: no, brokerID: no, "spiffe://" + td + "/hexr/provisioner/elsewhere/eve": no,
	} {
		b.One(caller, listAll(tenantScope), want)
	}
	b.One(mainID, destroy("k", agentScope, 0), ok)
	if n := b.stored(fsm.TableDirectory); n != 0 {
		t.Errorf("%d pages outlive the last secret", n)
	}
}

// TestAllScopesAreListed changes secrets before an upgrade, while its scopes are indexed, and afterwards.
func TestAllScopesAreListed(t *testing.T) {
	var scopes []string
	for _, s := range strings.Fields("t/* t/a/* t/a/r t/a/r2 t/a-b/* t/a-b/r t/ab/r t2/* t2/a/r") {
		scopes = append(scopes, "spiffe://"+td+"/agent/"+s)
	}
	rapid.Check(t, func(rt *rapid.T) {
		b, stored := newCluster(t), map[string]bool{}
		pick := func(from ...string) string { return rapid.SampledFrom(from).Draw(rt, "pick") }
		change := func() {
			for range rapid.IntRange(0, 15).Draw(rt, "changes") {
				scope, path := pick(scopes...), pick("a", "k", "k/1", "z")
				provisioner := "spiffe://" + td + "/hexr/provisioner/" + strings.Split(scope, "/")[4] + "/ann"
				if key := scope + " " + path; stored[key] {
					b.One(provisioner, destroy(path, scope, 0), ok)
					delete(stored, key)
				} else {
					b.One(provisioner, put(path, scope, "v"), ok)
					stored[key] = true
				}
			}
		}
		change()
		b.One(operID, raise(3, 1), ok)
		change()
		b.One(nodeID, indexScopes(true, scopes...), ok)
		change()
		for _, scope := range scopes {
			prefix := pick("", "k", "k/")
			want := slices.DeleteFunc(slices.Sorted(maps.Keys(stored)), func(key string) bool {
				return !strings.HasPrefix(key, strings.TrimSuffix(scope+" ", "* ")) || !strings.Contains(key, " "+prefix)
			})
			if got := b.allScopes(scope, prefix, rapid.IntRange(1, 5).Draw(rt, "limit")); !slices.Equal(got, want) {
				rt.Fatalf("%s has %q, want %q", scope, got, want)
			}
		}
	})
}

func TestPageOfAllScopesIsBounded(t *testing.T) {
	b := newCluster(t)
	b.One(operID, raise(3, 1), ok)
	var puts []*fsmpb.Access
	for i := range 1100 {
		puts = append(puts, b.Access(provID, put(fmt.Sprint(i), strings.Replace(tenantScope, "*", fmt.Sprintf("a%04d/*", i), 1), "v")))
	}
	b.All(ok, puts...)
	if page := b.list(fsm.ListQuery{AllScopes: true, Scopes: []string{tenantScope}, Prefix: "1099", Limit: 1}); len(page.Secrets) != 0 {
		t.Error("one page searched all scopes")
	}
	if one, all := b.allScopes(tenantScope, "1099", 1), b.allScopes(tenantScope, "", 1000); len(one) != 1 || len(all) != len(puts) {
		t.Errorf("found %q, and %d in all", one, len(all))
	}
}
