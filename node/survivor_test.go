package node

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestRecoverBehindASnapshot: the last that a survivor got was a snapshot, which was made while the leader applied more. Its
// store is ahead of its log, and takes no entry that it should have. The recovery's comes after those.
func TestRecoverBehindASnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	g.must(g.put(n, "k"))
	g.stop("n1")
	s, err := OpenSurvivor(n.cfg)
	g.must(err)
	st, id := s.Store().State(), g.keys.ClusterID()
	data, err := proto.Marshal(&fsmpb.Entry{Format: fsmpb.EntryFormat, Time: st.Time, ClusterId: id[:], Leader: "n1"})
	g.must(err)
	_, err = s.Store().Apply(st.Index+100, st.Term, data, false)
	g.must(err)
	h, err := s.Holdings(t.Context())
	g.must(err)
	g.must(errors.Join(s.Recover(h, "spiffe://hexr.cloud/hexr/node/n1", &fsmpb.Recover{Reason: "a test"}), s.Close()))
	g.start("n1", false, false)
	g.must(g.put(g.leader(), "after"))
	if e := g.leader().Store().State().Epoch.GetNumber(); e != 1 {
		t.Errorf("epoch %d has begun", e)
	}
}

// TestRowsOfTheSurvivorAlone: a leader that was cut off is all that is left. Its log ends with an entry that the others
// never had, and they went on with others. So who got their audit rows needs the survivor's, also of that entry.
func TestRowsOfTheSurvivorAlone(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	g.must(g.put(n, "k"))
	st := n.Store().State()
	g.stop("n1")

	s, err := OpenSurvivor(g.config("n1", false))
	g.must(err)
	index, term, err := s.n.endOnDisk()
	g.must(err)
	a := putOf("never-committed")
	asAgent(a)
	a.Node, a.Seen, a.Salt, a.RequestId = "n1", st.Time, make([]byte, 16), make([]byte, 16)
	entry, err := proto.Marshal(&fsmpb.Entry{
		Format: fsmpb.EntryFormat, Time: st.Time, ClusterId: st.ClusterID[:], Leader: "n1", Accesses: []*fsmpb.Access{a},
	})
	g.must(err)
	g.must(s.n.raftLog.StoreLogs([]*raft.Log{{Index: index + 1, Term: term, Type: raft.LogCommand, Data: entry}}))
	h, err := s.Holdings(t.Context())
	g.must(err)
	g.must(s.Recover(h, "spiffe://hexr.cloud/hexr/node/n1", &fsmpb.Recover{Reason: "fire"}))
	g.must(s.Close())
	g.stop("n1")

	n = g.start("n1", false, false)
	g.until("the new epoch", func() bool { return n.Store().State().EpochName() != "" })
	if now := n.Store().State(); now.Size < st.Size+2 || now.SharedRows("") != st.Size {
		t.Errorf("%d rows of %d are as before, want %d", now.SharedRows(""), now.Size, st.Size)
	}
}
