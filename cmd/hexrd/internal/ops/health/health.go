// Package health decides whether a cluster has a quorum, for both `hexrd status` and the console.
package health

import hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"

// Verdict is the state of a cluster's quorum. Non-voters are not part of it.
type Verdict struct {
	Leader    string // empty: there is none
	Voters    uint32 // 0: unknown
	Answering uint32 // how many of the voters answer
}

// Of judges a cluster by one node's status and the list of members. m is nil if the caller has no such list: only
// operators and auditors may ask for it.
func Of(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) Verdict {
	v := Verdict{Leader: s.GetLeader(), Voters: m.GetVoters()}
	for _, n := range m.GetMembers() {
		if v.Leader == "" && n.GetState() == "leader" { // the node that gave its status may be cut off from the leader
			v.Leader = n.GetId()
		}
		if n.GetSuffrage() == "voter" && n.Answered() {
			v.Answering++
		}
	}
	return v
}

// Majority is how many voters must answer.
func (v Verdict) Majority() uint32 { return v.Voters/2 + 1 }

// TooFewVoters reports whether fewer than a majority are known to answer.
func (v Verdict) TooFewVoters() bool { return v.Voters > 0 && v.Answering < v.Majority() }

// HasQuorum reports whether there is a leader and a majority of the voters answers. A leader takes a moment to notice
// that it is alone, so having one is enough only if the voters are unknown.
func (v Verdict) HasQuorum() bool { return v.Leader != "" && !v.TooFewVoters() }
