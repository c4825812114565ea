package fsmtest

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// Start is the time at which each Bench begins, in unix nanoseconds.
var Start = time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC).UnixNano()

// Machine is what entries are applied to: a *store.Store or a *Model.
type Machine interface {
	Apply(index, term uint64, data []byte, capture bool) ([]*fsmpb.Result, error)
	StoreConfiguration(index uint64, servers []*fsmpb.Server) error
	State() *fsm.State
	Read(fn func(fsm.Rows) error) error
}

// Bench applies accesses to a machine, and fails its test where an outcome is not as wanted.
type Bench struct {
	T testing.TB
	Machine
	Keys  *seal.Keyring
	Index uint64 // of the last entry
	Now   int64  // of the next one
	N     uint64 // makes salts and request ids
}

// New is a bench before the cluster has begun.
func New(t testing.TB, open func(*seal.Keyring) Machine) *Bench {
	t.Helper()
	keys, err := seal.NewKeyring([16]byte{1, 2, 3})
	if err != nil {
		t.Fatal(err)
	}
	return &Bench{T: t, Machine: open(keys), Keys: keys, Now: Start}
}

// Begin makes n1 the first node of the cluster.
func (b *Bench) Begin(keys ...*fsmpb.KeyReport) {
	b.T.Helper()
	b.One(Operator, bootstrap(keys), fsmpb.Outcome_OUTCOME_GRANTED)
}

func bootstrap(keys []*fsmpb.KeyReport) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Bootstrap{Bootstrap: &fsmpb.Bootstrap{
		TrustDomain: TrustDomain, Member: &fsmpb.Member{Id: "n1", Address: "127.0.0.1:1", AuditKey: make([]byte, 32)}, Keys: keys,
	}}}
}

// FirstEntry is the entry of Begin.
func (b *Bench) FirstEntry() []byte { return b.Entry(b.Access(Operator, bootstrap(nil))) }

// BeginWithKeys makes n1 and n2 a cluster whose log knows the keyring.
func (b *Bench) BeginWithKeys() {
	b.T.Helper()
	b.Begin(fsm.KeyReports(b.Keys)...)
	b.Set("join_without_token", "true")
	b.Join("n2")
	b.Configure("n1", "n2")
}

// Access fills in what the node that was asked would.
func (b *Bench) Access(caller string, a *fsmpb.Access) *fsmpb.Access {
	b.N++
	id := make([]byte, 16)
	binary.BigEndian.PutUint64(id, b.N)
	a.Caller, a.Node, a.Peer, a.Seen, a.Salt = caller, "n1", "127.0.0.1:9", b.Now, id
	if a.Svid == 0 {
		a.Svid = fsmpb.SVIDKind_SVID_KIND_X509
	}
	if a.Expires == 0 {
		a.Expires = b.Now + int64(time.Hour)
	}
	if a.RequestId == nil {
		a.RequestId = id
	}
	if a.RequestDigest == nil && hasRequest(a) {
		d := sha256.Sum256([]byte(fmt.Sprint(a.GetOp())))
		a.RequestDigest = d[:]
	}
	return a
}

// hasRequest: callers may send it again under the same request id.
func hasRequest(a *fsmpb.Access) bool {
	switch a.GetOp().(type) {
	case *fsmpb.Access_Put, *fsmpb.Access_Delete, *fsmpb.Access_Undelete, *fsmpb.Access_Destroy, *fsmpb.Access_RotateBegin,
		*fsmpb.Access_DeleteVersion, *fsmpb.Access_UndeleteVersion,
		*fsmpb.Access_RotateStage, *fsmpb.Access_RotateCommit, *fsmpb.Access_RotateAbort, *fsmpb.Access_RotateSchedule,
		*fsmpb.Access_SettingsSet, *fsmpb.Access_Block, *fsmpb.Access_Unblock, *fsmpb.Access_TokenRevoke, *fsmpb.Access_MemberRemove,
		*fsmpb.Access_KeyAdd, *fsmpb.Access_RequestSecret, *fsmpb.Access_DenyRequest, *fsmpb.Access_RenewBegin, *fsmpb.Access_RenewCommit,
		*fsmpb.Access_Rollback, *fsmpb.Access_Copy, *fsmpb.Access_SetClientSecret, *fsmpb.Access_SetLimit:
		return true
	}
	return false
}

// Entry marshals one as the leader does.
func (b *Bench) Entry(accesses ...*fsmpb.Access) []byte {
	b.T.Helper()
	id := b.Keys.ClusterID()
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(&fsmpb.Entry{
		Format: fsmpb.EntryFormat, Time: b.Now, ClusterId: id[:], Leader: "n1", Accesses: accesses,
	})
	if err != nil {
		b.T.Fatal(err)
	}
	return data
}

// Do applies an entry of accesses, a millisecond after the last one.
func (b *Bench) Do(accesses ...*fsmpb.Access) []*fsmpb.Result {
	b.T.Helper()
	b.Index++
	b.Now += int64(time.Millisecond)
	results, err := b.Apply(b.Index, 1, b.Entry(accesses...), true)
	if err != nil {
		b.T.Fatal(err)
	}
	if len(results) != len(accesses) {
		b.T.Fatalf("%d results for %d accesses", len(results), len(accesses))
	}
	return results
}

// Want fails the test unless the result has that outcome.
func (b *Bench) Want(r *fsmpb.Result, o fsmpb.Outcome) {
	b.T.Helper()
	if r.GetOutcome() != o {
		b.T.Fatalf("outcome %v, want %v", r.GetOutcome(), o)
	}
}

// One applies an entry of one access.
func (b *Bench) One(caller string, a *fsmpb.Access, o fsmpb.Outcome) *fsmpb.Result {
	b.T.Helper()
	r := b.Do(b.Access(caller, a))[0]
	b.Want(r, o)
	return r
}

// All applies what the leader would take, in entries of many accesses. Each must have that
// outcome.
func (b *Bench) All(want fsmpb.Outcome, accesses ...*fsmpb.Access) {
	b.T.Helper()
	for len(accesses) > 0 {
		some := accesses[:min(500, len(accesses))]
		accesses = accesses[len(some):]
		for _, a := range some {
			if err := b.State().Validate(a); err != nil {
				b.T.Fatal(err)
			}
		}
		for _, r := range b.Do(some...) {
			b.Want(r, want)
		}
	}
}

// Set changes a setting.
func (b *Bench) Set(name, value string) {
	b.T.Helper()
	b.One(Operator, &fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: name, Value: value}}}, fsmpb.Outcome_OUTCOME_GRANTED)
}

// Join admits a node.
func (b *Bench) Join(id string) {
	b.T.Helper()
	a := b.Access(NodeNamed(id), &fsmpb.Access{Op: &fsmpb.Access_Join{Join: &fsmpb.Join{Address: "127.0.0.1:2", AuditKey: make([]byte, 32)}}})
	a.Node = id
	b.Want(b.Do(a)[0], fsmpb.Outcome_OUTCOME_GRANTED)
}

// Leave removes a node.
func (b *Bench) Leave(id string) {
	b.T.Helper()
	_, removed := b.State().Without(id)
	b.One(Operator, Remove(id, removed), fsmpb.Outcome_OUTCOME_GRANTED)
}

// Configure makes these nodes raft's voters.
func (b *Bench) Configure(voters ...string) {
	b.T.Helper()
	var servers []*fsmpb.Server
	for _, id := range voters {
		servers = append(servers, &fsmpb.Server{Id: id, Voter: true})
	}
	b.Index++
	if err := b.StoreConfiguration(b.Index, servers); err != nil {
		b.T.Fatal(err)
	}
}

// Key of the cluster; nil where there is none.
func (b *Bench) Key(kind fsmpb.Key_Kind, id uint32) *fsmpb.Key {
	for _, k := range b.State().Keys.GetKeys() {
		if k.GetKind() == kind && k.GetId() == id {
			return k
		}
	}
	return nil
}

// Changes are the kinds of what changed after an index.
func (b *Bench) Changes(after uint64, scopes ...string) []fsmpb.Change_Kind {
	b.T.Helper()
	var kinds []fsmpb.Change_Kind
	err := b.Read(func(r fsm.Rows) error {
		page, err := fsm.Changes(r, fsm.ChangeQuery{Scopes: scopes, After: fsm.PositionAfter(after), Upto: b.State().Index, Limit: 1000})
		if page.Gap || page.More {
			b.T.Fatal("the changes are not all on a page")
		}
		for _, c := range page.Changes {
			kinds = append(kinds, c.GetKind())
		}
		return err
	})
	if err != nil {
		b.T.Fatal(err)
	}
	return kinds
}
