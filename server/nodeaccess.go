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
	results, index, err := n.node.Do(ctx, []*fsmpb.Access{a})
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
	o := r.GetOutcome()
	if !slices.Contains(denials, o) {
		return api.OutcomeError(r)
	}
	switch conflict := o == fsmpb.Outcome_OUTCOME_CONFLICT; {
	case a.GetJoin() != nil:
		return refusal.Denied.With(joinAdvice(a.GetJoin(), o))
	case a.GetMemberLeave() != nil && conflict:
		return refusal.Denied.With("another member was removed at the same time: see `hexrd members`, then try again")
	case a.GetRecoveryCreate() != nil && conflict:
		return refusal.Denied.With("the cluster has another recovery key, and that one stays: discard the shares that were just shown")
	}
	return refusal.Denied.With(fmt.Sprintf("the cluster refused %s: see whether `hexrd members` still lists the node", fsm.OperationOf(a)))
}

var denials = []fsmpb.Outcome{
	fsmpb.Outcome_OUTCOME_DENIED, fsmpb.Outcome_OUTCOME_CONFLICT, fsmpb.Outcome_OUTCOME_NOT_FOUND, fsmpb.Outcome_OUTCOME_QUOTA,
}

// joinAdvice says what to do about a join that was refused.
func joinAdvice(join *fsmpb.Join, o fsmpb.Outcome) string {
	switch {
	case o == fsmpb.Outcome_OUTCOME_CONFLICT:
		return "a member of this ID exists, with another disk or address. If its disk is lost, join with a token of " +
			"`hexrd token create NODE-ID --replace` where nodes need one. If that member still runs, stop it, or give this node another ID"
	case o == fsmpb.Outcome_OUTCOME_QUOTA:
		return "the cluster has as many members as it may have: `hexrd members remove` those that are gone"
	case len(join.GetTokenHash()) == 0:
		return "it needs a token to join: put one of `hexrd token create NODE-ID` into the file of --token-file; add --replace for an ID that was a member before"
	}
	return "the token is not one for this node, or is used or expired, or the ID was removed or lost in a recovery: " +
		"make a new one with `hexrd token create NODE-ID`, and add --replace for an ID that was a member before"
}
