package fsm

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
)

// State is the part of the replicated state that is always in memory, as it is after an
// entry. Once Apply has returned it, it never changes, and neither do the messages in it.
type State struct {
	ClusterID     [16]byte
	TrustDomain   string          // empty: the cluster has not begun
	Index, Term   uint64          // of the last entry
	Time          int64           // that entries say, unix nanoseconds: it never goes back
	Size          uint64          // audit rows
	Settings      *fsmpb.Settings // in effect: with defaults for what nobody set
	Members       *fsmpb.Members  // that were ever admitted
	Configuration *fsmpb.Configuration
	Identities    *fsmpb.IdentityRules
	Keys          *fsmpb.Keys // in the order in which they were added
	Uses          []*fsmpb.KeyUses
	Tokens        *fsmpb.Tokens
	Blocked       *fsmpb.Blocked
	Marks         []*fsmpb.Mark
	Overdue       uint64 // rotations
	Epoch         *fsmpb.Epoch
	Closed        bool   // to agents; see closed.go
	LastBackup    int64  // how new the newest backup is; 0: there is none
	ArchivedRows  uint64 // an archive has the audit rows before this one
	ArchivedAt    int64  // when it last got more of them; 0: never
	RemovedRows   uint64 // the nodes don't have the audit rows before this one any more
	CanaryReads   uint64 // ever
	Witnessed     *fsmpb.Witnessed
	Signers       *fsmpb.Signers
	Level         uint32 // the feature level; see level.go
	ScopesIndexed bool   // each tenant's index of scopes is complete; see scopeindex.go
	// QuietAfter is an index after which no change log has grown. It is not stored, differs between nodes, and decides nothing.
	QuietAfter uint64

	chosen  *fsmpb.Settings // as they were set
	changes uint32          // of records, by the last entry
}

// Load reads the state that the last entry left; an empty store has one, too.
func Load(r Rows, clusterID [16]byte) *State {
	var meta fsmpb.Meta
	r.Get(TableMeta, nil, &meta)
	st := &State{
		ClusterID: clusterID, TrustDomain: meta.GetTrustDomain(), Index: meta.GetIndex(), Term: meta.GetTerm(), Time: meta.GetTime(),
		Size: meta.GetSize(), Marks: meta.GetMarks(), Uses: meta.GetValueKeyUses(), Configuration: meta.GetConfiguration(), Overdue: meta.GetOverdue(),
		Epoch: meta.GetEpoch(), LastBackup: meta.GetLastBackup(), ArchivedRows: meta.GetArchivedRows(), ArchivedAt: meta.GetArchivedAt(), RemovedRows: meta.GetRemovedRows(), CanaryReads: meta.GetCanaryReads(),
		Members: &fsmpb.Members{}, Keys: &fsmpb.Keys{}, Tokens: &fsmpb.Tokens{}, Blocked: &fsmpb.Blocked{}, chosen: &fsmpb.Settings{},
		Identities: &fsmpb.IdentityRules{}, Witnessed: &fsmpb.Witnessed{}, Signers: &fsmpb.Signers{}, Level: meta.GetLevel(),
		ScopesIndexed: meta.GetScopesIndexed(), Closed: meta.GetClosed(), QuietAfter: meta.GetIndex(),
	}
	for _, row := range st.rows() {
		r.Get(row.table, nil, row.message)
	}
	st.Settings = settings.Effective(st.chosen)
	return st
}

// ChosenSettings returns only the settings that operators have set. The caller must not change them.
func (st *State) ChosenSettings() *fsmpb.Settings { return st.chosen }

type stateRow struct {
	table   Table
	message proto.Message
}

// rows are the messages that have a row of their own: they change rarely, and may be large.
func (st *State) rows() []stateRow {
	return []stateRow{
		{TableSettings, st.chosen}, {TableMembers, st.Members}, {TableTokens, st.Tokens}, {TableBlocked, st.Blocked}, {TableKeys, st.Keys},
		{TableIdentity, st.Identities}, {TableWitnessed, st.Witnessed}, {TableSigners, st.Signers},
	}
}

// save writes what is not as it was before.
func (st *State) save(t Tx, before *State) {
	was := before.rows()
	for i, row := range st.rows() {
		if row != was[i] {
			t.Set(row.table, nil, row.message)
		}
	}
	t.Set(TableMeta, nil, &fsmpb.Meta{
		TrustDomain: st.TrustDomain, Index: st.Index, Term: st.Term, Time: st.Time, Size: st.Size, Configuration: st.Configuration,
		Marks: st.Marks, ValueKeyUses: st.Uses, Overdue: st.Overdue, Epoch: st.Epoch, LastBackup: st.LastBackup,
		ArchivedRows: st.ArchivedRows, ArchivedAt: st.ArchivedAt, RemovedRows: st.RemovedRows, CanaryReads: st.CanaryReads, Level: st.Level,
		ScopesIndexed: st.ScopesIndexed, Closed: st.Closed,
	})
}

// Differs reports whether members, settings, identity rules, tokens, blocks, keys, signers or raft's configuration are
// not what they were.
func (st *State) Differs(before *State) bool {
	return st.chosen != before.chosen || st.Identities != before.Identities || st.Members != before.Members || st.Tokens != before.Tokens || st.Blocked != before.Blocked ||
		st.Keys != before.Keys || st.Signers != before.Signers || st.Configuration != before.Configuration
}

// WithConfiguration is the state once raft has committed a configuration.
func (st *State) WithConfiguration(t Tx, index uint64, servers []*fsmpb.Server) *State {
	next := *st
	next.Configuration = &fsmpb.Configuration{Index: index, Servers: servers}
	next.save(t, st)
	return &next
}

// Mark returns the highest log index and term that a node has reported for its disk, or zeros. The rollback check uses it.
func (st *State) Mark(node string) (index, term uint64) {
	if i, found := st.findMark(node); found {
		return st.Marks[i].GetIndex(), st.Marks[i].GetTerm()
	}
	return 0, 0
}

func (st *State) findMark(node string) (int, bool) {
	return slices.BinarySearchFunc(st.Marks, node, func(m *fsmpb.Mark, n string) int { return strings.Compare(m.GetNode(), n) })
}

// raiseMark records a member's mark. A node's proposals may arrive out of order, so a mark is only ever raised.
func (st *State) raiseMark(m *fsmpb.Mark) {
	if !st.IsMember(m.GetNode()) || m.GetIndex() >= st.Index {
		return
	}
	marks := slices.Clone(st.Marks)
	if i, found := st.findMark(m.GetNode()); found {
		marks[i] = &fsmpb.Mark{Node: m.GetNode(), Index: max(m.GetIndex(), marks[i].GetIndex()), Term: max(m.GetTerm(), marks[i].GetTerm())}
	} else {
		marks = slices.Insert(marks, i, m)
	}
	st.Marks = marks
}

// dropMark forgets the mark of a node that is gone for good.
func (st *State) dropMark(node string) {
	st.Marks = slices.DeleteFunc(slices.Clone(st.Marks), func(m *fsmpb.Mark) bool { return m.GetNode() == node })
}

// Member by its node ID; nil where none was ever admitted.
func (st *State) Member(id string) *fsmpb.Member {
	for _, m := range st.Members.GetMembers() {
		if m.GetId() == id {
			return m
		}
	}
	return nil
}

// setMember replaces or adds a member.
func (st *State) setMember(m *fsmpb.Member) {
	members := slices.Clone(st.Members.GetMembers())
	i, found := slices.BinarySearchFunc(members, m.GetId(), func(o *fsmpb.Member, id string) int { return strings.Compare(o.GetId(), id) })
	if found {
		members[i] = m
	} else {
		members = slices.Insert(members, i, m)
	}
	st.Members = &fsmpb.Members{Members: members, Replaced: st.Members.GetReplaced()}
}

// EveryJoin is all members that ever were, also those whose disk was replaced since: an ID may be
// there several times.
func (st *State) EveryJoin() []*fsmpb.Member {
	return slices.Concat(st.Members.GetMembers(), st.Members.GetReplaced())
}

func (st *State) setTokens(tokens []*fsmpb.Token) { st.Tokens = &fsmpb.Tokens{Tokens: tokens} }

func (st *State) setBlocked(subjects []string) {
	st.Blocked = &fsmpb.Blocked{Subjects: subjects, Revocations: st.Blocked.GetRevocations()}
}
