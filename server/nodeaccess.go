package server

import (
	"context"
	"fmt"
	"slices"

	"github.com/hexrdev/hexrd/api"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node"
)

// nodeAccesses puts through the log what nodes do: they join, promote and leave, and they
// rotate and release keys. The rules decide it and the audit has it, as for any other caller.
type nodeAccesses struct {
	node        *node.Node
	clock       devClock
	trustDomain string
}

// record is for what hexrd itself does, in the name of a node.
func (n nodeAccesses) record(ctx context.Context, nodeID string, a *fsmpb.Access) error {
	a.Caller, a.Svid = fsm.NodeSPIFFEID(n.trustDomain, nodeID), fsmpb.SVIDKind_SVID_KIND_NONE
	return n.do(ctx, a)
}

// recordFor is for what a node asks this one for, with its SVID.
func (n nodeAccesses) recordFor(ctx context.Context, from cluster.Peer, a *fsmpb.Access) error {
	a.Caller, a.Svid, a.Expires, a.Peer = from.ID, fsmpb.SVIDKind_SVID_KIND_X509, from.NotAfter.UnixNano(), from.Addr
	return n.do(ctx, a)
}

func (n nodeAccesses) do(ctx context.Context, a *fsmpb.Access) error {
	results, index, err := n.clock.Do(ctx, []*fsmpb.Access{a})
	if err != nil {
		return err
	}
	if err := nodeRefusal(a, results[0]); err != nil {
		return err
	}
	return n.node.Store().WaitApplied(ctx, index)
}

// nodeRefusal returns refusal.Denied if the rules decided against a node's access. Other refusals, such as that of a full disk, are
// the same as for any caller.
func nodeRefusal(a *fsmpb.Access, r *fsmpb.Result) error {
	err := api.OutcomeError(r)
	switch {
	case !slices.Contains(denials, r.GetOutcome()):
		return err
	case r.GetReason() != fsmpb.Reason_REASON_NONE:
		return refusal.Denied.With(err.Error())
	}
	return refusal.Denied.With(fmt.Sprintf("the cluster refused %s: check that `hexrd members` still lists the node", fsm.OperationOf(a)))
}

var denials = []fsmpb.Outcome{
	fsmpb.Outcome_OUTCOME_DENIED, fsmpb.Outcome_OUTCOME_CONFLICT, fsmpb.Outcome_OUTCOME_NOT_FOUND, fsmpb.Outcome_OUTCOME_QUOTA,
}
