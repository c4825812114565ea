package fsm_test

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
)

func FuzzApply(f *testing.F) {
	for _, e := range goldenEntries() {
		data, _ := proto.MarshalOptions{Deterministic: true}.Marshal(e)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		b := newCluster(t)
		st := b.State()
		e, err := fsm.Decode(data, st)
		if err != nil {
			return
		}
		_ = b.Read(func(r fsm.Rows) error {
			_, results, rows := fsm.Apply(r.(fsm.Tx), st, e, b.Index+1, 1, true)
			if len(results) != len(e.GetAccesses()) || len(rows) != len(results) {
				t.Fatal("not one row and one result for each access")
			}
			for i := range rows {
				if _, err := audit.AppendRow(nil, &rows[i]); err != nil && rows[i].Operation != 0 {
					t.Fatalf("a row does not encode: %v", err)
				}
			}
			return nil
		})
	})
}

func FuzzParse(f *testing.F) {
	f.Add(mainID, "a/b", agentScope)
	f.Add(mainID, "812.3", agentScope)
	f.Fuzz(func(t *testing.T, id, path, scope string) {
		c, err := fsm.ParseCaller(id, td)
		if err == nil && c.ID != id {
			t.Fatal("an ID was changed")
		}
		if p, err := fsm.ParsePath(path); err == nil && string(p) != path {
			t.Fatal("a path was changed")
		}
		if p, err := fsm.ParsePosition(path); err == nil && p.String() != path {
			t.Fatal("a place was changed")
		}
		if s, err := fsm.ParseScope(fsm.Caller{TrustDomain: td}, scope); err == nil && s.String() != scope {
			t.Fatal("a scope was changed")
		}
	})
}

// FuzzValidate: what the leader takes marshals, so that no access can spoil the
// entry that it is in.
func FuzzValidate(f *testing.F) {
	for op := range uint(14) {
		f.Add(op, "n1", agentScope, "127.0.0.1:1")
		f.Add(op, "n1\xff", agentScope, "127.0.0.1:1")
		f.Add(op, "n1", agentScope+"\xc0", "127.0.0.1:1")
		f.Add(op, "n1", agentScope, "\xed\xa0\x80")
	}
	f.Fuzz(func(t *testing.T, op uint, one, two, peer string) {
		a := &fsmpb.Access{
			Node: "n1", Caller: "spiffe://" + td + "/hexr/operator/ann", Salt: make([]byte, 16), RequestId: make([]byte, 16),
			Svid: fsmpb.SVIDKind_SVID_KIND_X509, Expires: 1, Seen: 1, Peer: peer,
		}
		switch op % 14 {
		case 0:
			a.Op = &fsmpb.Access_AuditQuery{AuditQuery: &fsmpb.AuditQuery{Caller: one, Path: two}}
		case 1:
			a.Op = &fsmpb.Access_AuditTail{AuditTail: &fsmpb.AuditTail{Caller: one}}
		case 2:
			a.Op = &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: one}}
		case 3:
			a.Op = &fsmpb.Access_Unblock{Unblock: &fsmpb.Unblock{Subject: one}}
		case 4:
			a.Op = &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: one, Value: two}}
		case 5:
			a.Op = &fsmpb.Access_MemberAnnounce{MemberAnnounce: &fsmpb.MemberAnnounce{Address: one}}
		case 6:
			a.Op = &fsmpb.Access_List{List: &fsmpb.List{Prefix: one, Scope: two}}
		case 7:
			a.Op = &fsmpb.Access_MemberTransfer{MemberTransfer: &fsmpb.MemberTransfer{NodeId: one}}
		case 8:
			a.RequestDigest = make([]byte, 32)
			a.Op = &fsmpb.Access_Put{Put: &fsmpb.Put{
				Path: "k", Scope: agentScope, Sealed: []byte{1}, Labels: map[string]string{one: two},
			}}
		case 9:
			a.RequestDigest = make([]byte, 32)
			a.Op = bind("k", agentScope, "v", &fsmpb.Binding{Service: one, Targets: []*fsmpb.Target{
				{Host: "api.example.com", Prefix: two, Place: fsmpb.Target_PLACE_HEADER, Name: one, Before: two},
				{Host: one, Methods: []string{two}, Place: fsmpb.Target_PLACE_BASIC, Name: two},
			}}).GetOp()
		case 10:
			a.Svid, a.TokenDigest = fsmpb.SVIDKind_SVID_KIND_JWT, make([]byte, 32)
			a.Op = use("k", one, two).GetOp()
		case 11:
			a.RequestDigest = make([]byte, 32)
			role := awsRole(one)
			role.Settings["region"], role.Settings[two] = two, one
			a.Op = putRole("k", agentScope, role).GetOp()
		case 12:
			a.RequestDigest = make([]byte, 32)
			a.Op = ask(one, two).GetOp()
		case 13:
			a.RequestDigest = make([]byte, 32)
			a.Op = deny("k", one, 7, two).GetOp()
		}
		if err := (&fsm.State{TrustDomain: td}).Validate(a); err != nil {
			return
		}
		if _, err := proto.Marshal(a); err != nil {
			t.Fatal(err)
		}
	})
}

// FuzzSettings: what the check before the log takes is set and shows, and what it refuses is
// refused by the log.
func FuzzSettings(f *testing.F) {
	f.Add("value_max_bytes", "65536")
	f.Add("undelete_window", "24h")
	f.Add("jwt_svid", "true")
	f.Add("colour", "red")
	f.Fuzz(func(t *testing.T, name, value string) {
		b := newCluster(t)
		a := b.Access(operID, &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: name, Value: value}}})
		if b.State().Validate(a) != nil {
			return
		}
		set := b.Do(a)[0].GetOutcome() == ok
		if set != (settings.Check(name, value) == nil) {
			t.Fatal("the check before the log is another one")
		}
		if _, shows := settings.Texts(b.State().Settings)[name]; set && !shows {
			t.Fatalf("%s does not show", name)
		}
	})
}

func BenchmarkApply(b *testing.B) {
	bench := newCluster(b)
	bench.One(mainID, put("k", agentScope, "v"), ok)
	for b.Loop() {
		accesses := make([]*fsmpb.Access, 64)
		for i := range accesses {
			accesses[i] = bench.Access(mainID, get("k", "", 0))
		}
		bench.Do(accesses...)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/64, "ns/access")
}

// FuzzPlaces: cursors of watches and of lists are taken as they were given out, or refused.
func FuzzPlaces(f *testing.F) {
	f.Add("7.2")
	f.Add("18446744073709551615")
	f.Add("3:api-keys/openai")
	f.Fuzz(func(t *testing.T, s string) {
		if p, err := fsm.ParsePosition(s); err == nil && p.String() != s {
			t.Fatal("another place")
		}
		b := newCluster(t)
		_ = b.Read(func(r fsm.Rows) error {
			_, err := fsm.List(t.Context(), r, fsm.ListQuery{TrustDomain: td, Scopes: []string{agentScope}, Limit: 1, After: s})
			return err
		})
	})
}
