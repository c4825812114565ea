// Package health decides whether a cluster has a quorum and what needs attention, for both `hexrd status` and the console.
package health

import (
	"fmt"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// Verdict is the state of a cluster's quorum. Non-voters are not part of it.
type Verdict struct {
	Leader    string // empty: there is none
	Voters    uint32 // 0: unknown
	Answering uint32 // how many of the voters answer
	Behind    uint32 // how many of those are catching up or stuck
	Stalled   bool   // the disks that a commit needs are too slow for any read
}

// Of judges a cluster by one node's status and the list of members. m is nil if the caller has no such list: only
// operators and auditors may ask for it.
func Of(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) Verdict {
	v := Verdict{Leader: s.GetLeader(), Voters: m.GetVoters(), Stalled: s.GetDisksStalled()}
	for _, n := range m.GetMembers() {
		if v.Leader == "" && n.GetState() == "leader" { // the node that gave its status may be cut off from the leader
			v.Leader = n.GetId()
		}
		if n.GetSuffrage() == "voter" && n.Answered() {
			v.Answering++
			if n.GetCatchingUp() {
				v.Behind++
			}
		}
	}
	return v
}

// Majority is how many voters must answer.
func (v Verdict) Majority() uint32 { return v.Voters/2 + 1 }

// TooFewVoters reports whether fewer than a majority are known to answer.
func (v Verdict) TooFewVoters() bool { return v.Voters > 0 && v.Answering < v.Majority() }

// HasQuorum reports whether there is a leader, and a majority of the voters answers and can commit. A leader takes a moment to
// notice that it is alone, so having one is enough only if the voters are unknown.
func (v Verdict) HasQuorum() bool { return v.Leader != "" && !v.TooFewVoters() && !v.Stalled }

// MayStall reports whether the quorum depends on a voter that is behind.
func (v Verdict) MayStall() bool { return v.Behind > 0 && v.Answering-v.Behind < v.Majority() }

// Details are what a caller knows besides the status and the members.
type Details struct {
	Issuers []*hexrv1.OIDCIssuer
	Dev     bool // this is the dev cluster, which has no scheduled backups
}

const isCutOff = " gets the leader's entries, but reaches no other voter, so it serves no calls: check its outgoing connections and DNS"

// Problems returns what an operator has to look at, the worst first.
func Problems(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse, more Details) []string {
	if slices.ContainsFunc(m.GetMembers(), func(n *hexrv1.Member) bool { return n.GetId() == s.GetNode() && n.GetCutOff() }) {
		return []string{s.GetNode() + isCutOff + ". For the cluster's status, ask another node with --addr"}
	}
	var found []string
	verdict := Of(s, m)
	quorum := verdict.HasQuorum()
	switch {
	case verdict.TooFewVoters():
		found = append(found, "no quorum, so no secret can be read: bring back a majority of the voters. If their disks are lost, see `hexrd recover --help`")
	case verdict.Stalled:
		found = append(found, "the disks that the quorum needs are too slow, so no secret can be read: reads resume once a write takes less than 3 s")
	case m == nil && !quorum:
		found = append(found, s.GetNode()+" has no leader, so it cannot serve reads: run `hexrd status` as an operator to see why")
	case !quorum:
		found = append(found, "no leader, so no secret can be read. A majority of the voters answers: if they elect none within a minute, read their logs")
	case s.GetLeader() == "":
		found = append(found, s.GetNode()+" has no contact with the leader: if this persists, check its --advertise and the firewall")
	case verdict.MayStall():
		found = append(found, "the quorum depends on a voter that is behind, so reads may fail until it catches up")
	}
	found = append(found, damageProblems(s, m)...) // before any advice to replace another node
	if s.GetWarning() != "" {
		found = append(found, s.GetWarning())
	}
	if s.GetEpoch() != "" && m != nil && m.GetVoters() < 3 {
		found = append(found, "the cluster can't lose a node until it has three voters again: join more nodes")
	}
	ifItRuns := ". If it is running, check its log for an expired certificate, and check that it and " + s.GetNode() + " trust each other's CA"
	for _, n := range m.GetMembers() {
		switch {
		case n.GetState() == "unreachable" && !quorum: // no token can be made now
			found = append(found, n.GetId()+" does not answer as a member: start it with its original disk, because an empty one cannot rejoin without a quorum"+ifItRuns)
		case n.GetState() == "unreachable":
			found = append(found, n.GetId()+" does not answer: start it, or run `hexrd token create "+n.GetId()+" --replace` if it lost its disk. "+
				"If it will not return under that name, run `hexrd members remove "+n.GetId()+"`, because the cluster still counts it"+ifItRuns)
		case n.GetState() == "joining":
			found = append(found, n.GetId()+" has not finished joining: if this persists, check its log and restart it")
		case n.GetCutOff():
			found = append(found, n.GetId()+isCutOff)
		case n.GetCatchingUp() && quorum: // without one, no node can catch up
			found = append(found, n.GetId()+" is behind the leader, so it can't make up for a failed node: if its lag does not shrink, check its log, disk and network")
		}
	}
	found = append(found, wrongClocks(m)...)
	found = append(found, backlogs(s, m)...) // first, since a lack of CPU also makes writes slow
	found = append(found, slowDisks(s, m)...)
	found = append(found, diskProblems(s, m)...)
	found = append(found, certificateProblems(s, m)...)
	if quorum && m != nil && !more.Dev { // without a quorum this node may have missed backups, and without m their schedule is unknown
		found = append(found, backupProblems(s, m.GetBackupReports())...)
	}
	if n := s.GetRotationsOverdue(); n > 0 {
		found = append(found, fmt.Sprintf("%d rotations are overdue: `hexrd list --overdue` shows an operator all of them, and an agent its own. "+
			"A provisioner runs `hexrd list --overdue --all-scopes`", n))
	}
	return append(found, issuerProblems(more.Issuers)...)
}

// keySyncSilence is longer than the hour after which a running key sync confirms unchanged keys.
const keySyncSilence = 75 * time.Minute

// issuerProblems names the issuers whose logins fail, or will.
func issuerProblems(issuers []*hexrv1.OIDCIssuer) (found []string) {
	const remedy = ": start `hexrd oidc sync`, or read its log"
	for _, issuer := range issuers {
		for _, set := range issuer.GetKeySets() {
			name := "the issuer " + issuer.GetName() + " (" + set.GetUrl() + ")"
			switch confirmed := set.GetConfirmedAt().AsTime(); {
			case issuer.GetStaticKeys():
			case set.GetConfirmedAt() == nil:
				found = append(found, name+" has no keys yet, so its logins fail"+remedy)
			case time.Since(confirmed) > oidcid.KeyLifetime:
				found = append(found, "the keys of "+name+" have expired, so its logins fail"+remedy)
			case time.Since(confirmed) > keySyncSilence:
				found = append(found, "key sync has stopped for "+name+", so its logins will fail by "+confirmed.Add(oidcid.KeyLifetime).Local().Format(time.DateTime)+remedy)
			}
		}
	}
	return found
}
