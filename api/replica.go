package api

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// replica is the Backend with what all services need of it: they put accesses through the log in the
// caller's name, and check that the caller's identity still holds.
type replica struct {
	Backend
	trustDomain string
	noCluster   *fsm.State // as long as the node belongs to no cluster
	stopsSoon   atomic.Bool
	readiness   func() (bool, string) // Config.Ready

	// For cluster_level.go:
	cluster     ClusterBackend
	surveying   chan struct{}                              // holds a token while the members are asked
	autoUpgrade func(context.Context, *fsmpb.Access) error // or nil
}

// state returns the cluster's state as this node has applied it.
func (r *replica) state() *fsm.State {
	if store := r.Store(); store != nil {
		if st := store.State(); st.TrustDomain != "" {
			return st
		}
	}
	return r.noCluster
}

func (r *replica) settings() *fsmpb.Settings { return r.state().Settings }

// ready is Healthy for load balancers, which must send no more clients to a node that is about to stop.
func (r *replica) ready() (ok bool, why string) {
	if r.stopsSoon.Load() {
		return false, "stopping"
	}
	if r.readiness != nil {
		return r.readiness()
	}
	return r.Healthy()
}

// addresses returns where the members are, as far as this node knows.
func (r *replica) addresses() (all []string) {
	for _, member := range r.state().Configuration.GetServers() {
		all = append(all, member.GetAddress())
	}
	return all
}

// identify says what a SPIFFE ID is taken for. If no rule is for it, the error says how to get one, and the limiter counts
// the refusal for the audit.
func (r *replica) identify(limiter *ratelimit.Limiter, id string) (fsm.Caller, error) {
	caller, err := r.state().Caller(id)
	if err != nil {
		err = r.refuseIdentity(errUnknownIdentity(id, r.state()))
		if refusalOf(err).Final() && len(id) <= fsm.MaxID { // the audit has no room for longer ones
			limiter.CountRefused(ratelimit.Refused{Caller: id, Unknown: true, Count: 1})
		}
		return fsm.Caller{}, err
	}
	return caller, nil
}

// refuseIdentity returns the error for a caller that this node's state does not admit. The error is final only if the node is
// ready. A node that lost its disk, is catching up or is cut off may lack the identity rule or the setting, so it tells the
// client to try another node.
func (r *replica) refuseIdentity(why error) error {
	f := refusalOf(why)
	if ready, _ := r.Healthy(); ready || !f.Final() {
		return f
	}
	return refusal.NoLeader.With("this node is not ready and may lack the latest identity rules or settings: try another node. Based on its local state: " + f.Message)
}

// fromCaller adds the caller's identity and the request's ids to an access.
func (r *replica) fromCaller(c *call, a *fsmpb.Access) *fsmpb.Access {
	a.Caller, a.Svid, a.Expires = c.caller.ID, fsmpb.SVIDKind_SVID_KIND_X509, c.peer.NotAfter.UnixNano()
	if c.peer.TokenDigest != nil {
		a.Svid, a.TokenDigest = fsmpb.SVIDKind_SVID_KIND_JWT, c.peer.TokenDigest
	}
	if c.peer.Kind == kindVaultToken {
		a.Svid = fsmpb.SVIDKind_SVID_KIND_VAULT_TOKEN
	}
	a.Peer, a.RequestId, a.RequestDigest, a.TraceId = c.peer.Addr, c.requestID[:], c.digest, c.traceID
	a.Signers = c.peer.Signers
	if r.state().Level >= 2 {
		a.Issued, a.BrokerIssued = max(c.peer.IssuedAt.UnixMilli(), 0), max(c.brokerIssued.UnixMilli(), 0)
	}
	a.Seen = r.state().Time // before the node would stamp it, so that the wait for a leader counts towards STALE
	if fsm.OperationOf(a) != c.method.audited {
		panic("api: a method proposes an operation that is not the one of its line in the method table")
	}
	return a
}

// decide puts an access of the caller through the log. It returns the result and its raft index. Any
// outcome but granted is also an error.
func (r *replica) decide(ctx context.Context, a *fsmpb.Access) (*fsmpb.Result, uint64, error) {
	if err := r.requireLevelOf(ctx, a); err != nil {
		return nil, 0, err
	}
	c := callOf(ctx)
	results, index, err := r.Do(ctx, []*fsmpb.Access{r.fromCaller(c, a)})
	if err != nil {
		return nil, 0, err
	}
	c.decided = index
	return results[0], index, c.outcomeError(results[0])
}

// applyTimeout is how long a call waits for this node's store. A follower that installs a snapshot may take minutes,
// and another node can answer meanwhile.
const applyTimeout = 10 * time.Second

// decideAndApply is decide for what this node answers from its own store: it waits until the store
// has the access's entry.
func (r *replica) decideAndApply(ctx context.Context, a *fsmpb.Access) (*fsmpb.Result, uint64, error) {
	result, index, err := r.decide(ctx, a)
	if err != nil {
		return nil, 0, err
	}
	return result, index, r.awaitApplied(ctx, index)
}

func (r *replica) awaitApplied(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	return r.Store().WaitApplied(ctx, index)
}

// decideForAll is decide for a change to what nodes check in their own state before a call reaches the log: settings, identity
// rules, issuers, blocks and the feature level. It waits for the members, so that none still refuses what the change allows.
func (r *replica) decideForAll(ctx context.Context, a *fsmpb.Access) (*fsmpb.Result, error) {
	result, index, err := r.decide(ctx, a)
	if err == nil {
		r.awaitMembers(ctx, index)
	}
	return result, err
}

// awaitMembers waits until every reachable member has applied the entry at index. It gives up after two seconds, since a member
// may be far behind.
func (r *replica) awaitMembers(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	lags := func(m *hexrv1.Member) bool { return m.Answered() && m.GetApplied() < index }
	for slices.ContainsFunc(r.cluster.Members(ctx).GetMembers(), lags) {
		if !sleep.For(ctx, 20*time.Millisecond) {
			return
		}
	}
}

func replayed(r *fsmpb.Result) bool { return r.GetOutcome() == fsmpb.Outcome_OUTCOME_REPLAYED }

// checkCaller says whether the caller's identity still holds. Services ask before a value leaves, and
// at each event of a stream.
func (r *replica) checkCaller(c *call) error {
	switch {
	case !c.peer.NotAfter.After(time.Now()):
		return errExpired
	case c.peer.Admitted != nil && !c.peer.Admitted():
		return errBadToken
	}
	// If this node has not yet applied the log up to the decision on the call, the decision is newer
	// than what the node knows, and stands.
	st := r.state()
	if st.Index < c.decided {
		return nil
	}
	if !st.Signers.Has(c.peer.Signers) {
		return errSignerChanged
	}
	if c.caller.Rule != 0 {
		if now, err := st.Caller(c.caller.ID); err != nil || now != c.caller {
			return errIdentityChanged
		}
	}
	if st.Revoked(c.caller, c.peer.IssuedAt) {
		return revokedError(c.caller)
	}
	if st.Blocks(c.caller) {
		return errBlocked
	}
	return nil
}
