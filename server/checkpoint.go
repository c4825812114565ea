package server

import (
	"bytes"
	"context"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/refusal"
)

var (
	errNoWitnesses = refusal.New(codes.FailedPrecondition, "NO_WITNESSES",
		"the cluster has no witnesses: an operator must configure them with `hexrd settings set audit_witnesses`")
	errOtherHistory = refusal.New(codes.FailedPrecondition, "OTHER_HISTORY",
		"the checkpoint does not match this node's audit history. If the cluster was recovered or restored since, take a new checkpoint; "+
			"otherwise run `hexrd audit verify`")
)

// Checkpoint takes the tree to sign and the witnessed checkpoint from one state, so that the witnessed one is never the newer.
// A row that witnesses have signed already is proved by the checkpoint that they signed: it convinces more people.
func (b backend) Checkpoint(ctx context.Context, prove *uint64) (*hexrv1.CheckpointResponse, error) {
	store := b.node.Store()
	st := store.State()
	size := st.Size
	resp := &hexrv1.CheckpointResponse{Witnessed: string(st.Witnessed.GetCheckpoint()), Witnesses: st.Settings.GetAuditWitnesses()}
	var err error
	if resp.Key, err = b.signing.LogKey(); err != nil {
		return nil, err
	}
	if prove != nil && *prove < st.Witnessed.GetSize() {
		resp.Checkpoint, size = resp.Witnessed, st.Witnessed.GetSize()
	} else {
		signed, err := b.signing.Checkpoint(ctx, st)
		if err != nil {
			return nil, err
		}
		resp.Checkpoint, resp.Signers, resp.Members = string(signed.Note), signed.Signers, uint32(signed.Members)
	}
	if prove != nil {
		resp.Row, resp.Proof, err = store.Prove(ctx, *prove, size)
	}
	return resp, err
}

// CheckSigned returns the size of a checkpoint if the log signed it, and this node's audit had its root then.
func (b backend) CheckSigned(signed []byte) (uint64, error) {
	key, err := b.signing.LogKey()
	if err != nil {
		return 0, err
	}
	c, err := audit.OpenCheckpoint(signed, key)
	if err != nil {
		return 0, refusal.Invalid(err.Error())
	}
	root, err := b.Root(c.Size)
	if err == nil && !bytes.Equal(root, c.Root[:]) {
		err = errOtherHistory
	}
	return c.Size, err
}

// CheckWitnessed is CheckSigned, and the cluster's witnesses signed the checkpoint, too.
func (b backend) CheckWitnessed(signed []byte) (uint64, error) {
	policy := b.node.Store().State().Settings.GetAuditWitnesses()
	if policy == "" {
		return 0, errNoWitnesses
	}
	witnesses, err := audit.ParseWitnesses(policy)
	if err != nil {
		return 0, errNoWitnesses.With("this node cannot parse the audit_witnesses setting, so set it again: " + err.Error())
	}
	size, err := b.CheckSigned(signed)
	if err != nil {
		return 0, err
	}
	if err := witnesses.Check(signed); err != nil {
		return 0, refusal.Invalid(err.Error())
	}
	return size, nil
}
