package server

import "github.com/hexrdev/hexrd/internal/vitals"

// Healthy reports whether this node answers callers, and if not, why.
func (s *status) Healthy() (ok bool, why string) { return s.readiness().judge(true) }

// ready is Healthy for load balancers.
func (s *status) ready() (ok bool, why string) { return s.readiness().forLoadBalancers() }

func (s *status) readiness() readiness {
	return readiness{
		Table:   s.node.Vitals(),
		failed:  s.node.Err() != nil,
		expired: s.svid.expired(),
		empty:   s.node.Store().State().TrustDomain == "",
		votes:   s.members.Votes(),
	}
}

// readiness has the facts that decide whether a node answers callers. Its methods are pure functions.
type readiness struct {
	vitals.Table
	failed  bool // the replica has ended by itself
	expired bool // the node's SVID or its CA has expired
	empty   bool // its store does not have the cluster's state yet
	votes   bool // it is a voter, with this disk
}

// forLoadBalancers keeps a node ready during an election, which would otherwise take all nodes out at once.
func (r readiness) forLoadBalancers() (ok bool, why string) {
	return r.judge(r.IsLeftOut() || r.Self.CatchingUp)
}

func (r readiness) judge(needsLeader bool) (ok bool, why string) {
	switch {
	case r.failed:
		return false, "failed"
	case r.expired:
		return false, "its SVID has expired, or its CA has"
	case r.Self.Leader == "" && r.empty:
		return false, "no leader has reached this node yet: if that lasts, check its --advertise and the firewall"
	case r.Self.Leader == "" && needsLeader:
		return false, "no leader"
	case r.empty:
		return false, "waiting for the cluster's state"
	case !r.votes:
		return false, "not a member yet"
	case r.Self.CutOff:
		return false, "it cannot reach any other voter: check its outgoing connections and DNS"
	case r.Self.CatchingUp:
		return false, "catching up with the leader"
	}
	return true, ""
}
