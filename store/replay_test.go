package store

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

// drawAccess makes a random access of a small world, so that they meet.
func drawAccess(t *rapid.T, b *bench) *fsmpb.Access {
	path := rapid.SampledFrom([]string{"a", "a/b", "b", "c/d/e"}).Draw(t, "path")
	scope := rapid.SampledFrom([]string{agentScope, researScope, tenantScope, "spiffe://hexr.cloud/agent/acme/other/*"}).Draw(t, "scope")
	caller := rapid.SampledFrom([]string{mainID, researID, writerID, otherID, foreign, provID, operID, fsmtest.Auditor, nodeID}).Draw(t, "caller")
	version := rapid.Uint64Range(0, 4).Draw(t, "version")
	pinned := rapid.SampledFrom([]string{"", scope}).Draw(t, "pinned")
	var a *fsmpb.Access
	generation := rapid.Uint64Range(0, 3).Draw(t, "generation")
	switch rapid.IntRange(0, 26).Draw(t, "op") {
	case 0, 1, 2:
		a = put(path, scope, fmt.Sprint("v", version))
		a.GetPut().Labels = rapid.SampledFrom([]map[string]string{nil, {"team": "search"}}).Draw(t, "labels")
		if rapid.Bool().Draw(t, "cas") {
			a.GetPut().ExpectedVersion = &version
		}
	case 3, 4:
		a = get(path, pinned, version)
	case 5:
		a = del(path, scope)
	case 6:
		a = fsmtest.Undelete(path, scope)
	case 7:
		a = destroy(path, scope, version)
	case 8:
		a = rapid.SampledFrom([]*fsmpb.Access{
			{Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: path, Scope: pinned}}},
			{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: path, Scope: pinned}}},
		}).Draw(t, "shown")
	case 9:
		a = &fsmpb.Access{Op: &fsmpb.Access_List{List: &fsmpb.List{Scope: pinned}}}
	case 10:
		a = &fsmpb.Access{Op: &fsmpb.Access_Sweep{Sweep: &fsmpb.Sweep{Limit: 3}}}
		caller = nodeID
	case 11, 12:
		a = fsmtest.Begin(path, scope, time.Minute)
		a.GetRotateBegin().Generation = generation
	case 13, 14:
		a = fsmtest.Stage(path, scope, generation, fmt.Sprint("staged", version))
	case 15:
		a = fsmtest.Commit(path, scope, generation, version+1)
	case 16:
		a = fsmtest.Abort(path, scope, generation)
	case 17:
		a = fsmtest.Schedule(path, scope, 14*time.Hour)
	case 18:
		a = rapid.SampledFrom([]*fsmpb.Access{
			fsmtest.KeyDurable(value, uint32(version)+1, printA), fsmtest.ActivateKey(value, uint32(version)+1), fsmtest.KeyUse(uint32(version)+1, version > 2),
			fsmtest.AddKey(value, uint32(version)+1), fsmtest.AddKey(storage, uint32(version)+1),
			{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "versions_kept", Value: fmt.Sprint(version + 1)}}},
		}).Draw(t, "key")
		caller = rapid.SampledFrom([]string{nodeID, operID}).Draw(t, "who")
	case 19, 20:
		a = fsmtest.Ask(path, "why")
	case 21:
		asked := b.asked()
		a = rapid.SampledFrom([]*fsmpb.Access{
			fsmtest.Approve(asked.GetPath(), asked.GetScope(), "asked", asked.GetId()), fsmtest.Deny(asked.GetPath(), asked.GetScope(), asked.GetId(), "no"),
		}).Draw(t, "answer")
		if a.GetPut() != nil {
			a.GetPut().Ttl = int64(time.Hour)
		}
	case 22, 23:
		a, caller = drawProvided(t, path, scope), provID
	case 24:
		a = fsmtest.Use(path, "api.own.io", "/v1/x")
	case 25:
		a = &fsmpb.Access{Op: &fsmpb.Access_IssueToken{IssueToken: &fsmpb.IssueToken{Path: path}}}
	default:
		a = &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: "agent/acme/other"}}}
		caller = operID
	}
	if rapid.IntRange(0, 9).Draw(t, "again") == 0 {
		a.RequestId = []byte("always the same!")
	}
	return b.Access(caller, a)
}

// drawProvided is a put that says what only provisioners may.
func drawProvided(t *rapid.T, path, scope string) *fsmpb.Access {
	a := fsmtest.Bind(path, scope, "provided", rapid.SampledFrom([]*fsmpb.Binding{nil, {}, fsmtest.For("api.own.io", "/v1")}).Draw(t, "binding"))
	a.GetPut().Ttl = rapid.SampledFrom([]int64{0, int64(time.Minute), int64(14 * time.Hour)}).Draw(t, "ttl")
	a.GetPut().Canary = rapid.SampledFrom([]fsmpb.Canary{0, 0, fsmpb.Canary_CANARY_REFUSE, fsmpb.Canary_CANARY_BLOCK}).Draw(t, "canary")
	if rapid.IntRange(0, 3).Draw(t, "role") == 0 {
		a.GetPut().Size, a.GetPut().Binding = 0, nil
		a.GetPut().Role = &fsmpb.CloudRole{Provider: "azure", Audience: "a", Settings: map[string]string{"tenant_id": "t", "client_id": "c"}}
	}
	return a
}

// asked is the oldest request of the tenant, answered or not.
func (b *bench) asked() *fsmpb.SecretRequest {
	asked := &fsmpb.SecretRequest{Id: 1, Path: "a", Scope: agentScope}
	_ = b.store.Read(func(r fsm.Rows) error {
		if all := fsm.SecretRequests(r, b.State(), &fsmpb.ListGrant{Scopes: []string{tenantScope}}); len(all) > 0 {
			asked = all[0]
		}
		return nil
	})
	return asked
}

// TestReplay applies random entries to two stores and to the model. One store is closed and
// opened, checkpointed and restored on the way, and sometimes finds nothing in its caches. All
// three must agree on every result and every row, and the stores on the audit tree.
func TestReplay(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		b := newBench(t)
		other := &bench{Bench: &fsmtest.Bench{T: t}, store: openStore(t, Config{Dir: t.TempDir(), Keys: b.Keys})}
		defer func() { _ = other.store.Close() }()
		model := fsmtest.NewModel(b.Keys)
		step := func(data []byte) {
			b.Index++
			if rapid.Bool().Draw(rt, "cold") {
				other.forget(rt)
			}
			capture := rapid.Bool().Draw(rt, "capture")
			var all [3][]*fsmpb.Result
			for i, m := range []fsmtest.Machine{b.store, other.store, model} {
				results, err := m.Apply(b.Index, 1, data, capture)
				if err != nil {
					rt.Fatal(err)
				}
				all[i] = results
			}
			for i, want := range all[2] {
				if !proto.Equal(all[0][i], want) || !proto.Equal(all[1][i], want) {
					rt.Fatalf("entry %d, access %d: %v, %v, model %v", b.Index, i, all[0][i], all[1][i], want)
				}
			}
		}
		step(b.FirstEntry())
		for range rapid.IntRange(1, 25).Draw(rt, "entries") {
			step(drawEntry(rt, b))
			switch rapid.IntRange(0, 7).Draw(rt, "event") {
			case 0:
				other.reopen(nil)
			case 1:
				if meta := other.restore(); meta.Index != b.Index {
					rt.Fatalf("a checkpoint of %d holds %d", b.Index, meta.Index)
				}
			}
		}
		compareRows(rt, model, b.store, other.store)
		compareRoots(rt, b.store, other.store)
	})
}

// forget what is in memory of the database, or some of it.
func (b *bench) forget(rt *rapid.T) {
	b.store.cache.rows = newRowCache()
	if rapid.Bool().Draw(rt, "forgotten") {
		requests, err := loadRequestFilter(reader{b.store.db, b.store.codec})
		if err != nil {
			rt.Fatal(err)
		}
		b.store.cache = newCache(requests)
	}
}

func drawEntry(rt *rapid.T, b *bench) []byte {
	b.Now += rapid.SampledFrom([]int64{1, 10 * int64(time.Second), int64(time.Minute), int64(fsm.RetryWindow), 13 * int64(time.Hour)}).Draw(rt, "time")
	accesses := make([]*fsmpb.Access, rapid.IntRange(0, 4).Draw(rt, "accesses"))
	for i := range accesses {
		accesses[i] = drawAccess(rt, b)
	}
	if rapid.Bool().Draw(rt, "read") {
		for _, path := range []string{"a", "a/b"} {
			accesses = append(accesses, b.Access(mainID, get(path, "", 0)), b.Access(otherID, get(path, tenantScope, 0)))
		}
	}
	return b.Entry(accesses...)
}

// compareRows: the rows of the rules are the model's, however much of them was known before.
func compareRows(rt *rapid.T, model *fsmtest.Model, stores ...*Store) {
	for i, s := range stores {
		r := reader{s.db, s.codec}
		for key, want := range model.Rows {
			if got, err := r.raw([]byte(key)); err != nil || !bytes.Equal(got, want) {
				rt.Fatalf("store %d has a row of table %c as %x, %v, not as %x", i, key[0], got, err, want)
			}
		}
		it, err := s.db.NewIter(nil)
		if err != nil {
			rt.Fatal(err)
		}
		for ok := it.First(); ok; ok = it.Next() {
			switch t := fsm.Table(it.Key()[0]); t {
			case tableHeader, tableRows, tableRun, tableTile, tableReseal, tableErased:
			default:
				if model.Rows[string(it.Key())] == nil {
					rt.Fatalf("store %d has a row of table %c that the model lacks", i, t)
				}
			}
		}
		if err := it.Close(); err != nil {
			rt.Fatal(err)
		}
	}
}

func compareRoots(rt *rapid.T, a, b *Store) {
	size := a.State().Size
	if b.State().Size != size {
		rt.Fatalf("%d rows, and %d", size, b.State().Size)
	}
	for at := uint64(1); at <= size; at += 1 + size/5 {
		ra, err1 := a.Root(at)
		rb, err2 := b.Root(at)
		if ra != rb || err1 != nil || err2 != nil {
			rt.Fatal("the roots differ", err1, err2)
		}
	}
}
