package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

const (
	defaultLease = 30 * time.Second
	defaultGrace = 24 * time.Hour
)

func durationOr(d *durationpb.Duration, byDefault time.Duration) time.Duration {
	if d == nil {
		return byDefault
	}
	return d.AsDuration()
}

// RotateBegin takes the lease on a secret's rotation, or renews it. It takes the grace, so that a bad one is refused before
// the caller has made a new key.
func (v *vaultService) RotateBegin(ctx context.Context, req *hexrv1.RotateBeginRequest) (*hexrv1.RotateBeginResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	ttl, grace := durationOr(req.GetTtl(), defaultLease), durationOr(req.GetGrace(), defaultGrace)
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RotateBegin{RotateBegin: &fsmpb.RotateBegin{
		Path: string(s.path), Scope: s.scope.String(), Ttl: int64(ttl), Grace: int64(grace), Generation: req.GetGeneration(),
	}}})
	if err != nil {
		return nil, err
	}
	st := r.GetRotation()
	return &hexrv1.RotateBeginResponse{
		Path: st.GetPath(), Scope: st.GetScope(), Generation: st.GetGeneration(), Current: st.GetCurrent(), Pending: st.GetPending(),
		LeaseUntil: timestamp(st.GetLeaseUntil()), Resumed: st.GetResumed(), Replayed: replayed(r),
	}, nil
}

// RotateStage adds the new version. Until RotateCommit only the holder of the lease can read it.
func (v *vaultService) RotateStage(ctx context.Context, req *hexrv1.RotateStageRequest) (*hexrv1.RotateStageResponse, error) {
	value := seal.NewPlaintext(req.GetValue())
	defer value.Wipe()
	s, sealed, err := v.sealNewValue(callOf(ctx), req.GetPath(), req.GetScope(), value, proto.Size(req))
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RotateStage{RotateStage: &fsmpb.RotateStage{
		Path: string(s.path), Scope: s.scope.String(), Generation: req.GetGeneration(), Sealed: sealed, Size: uint64(value.Len()),
		Unsendable: !sendable(value), Form: v.formForAnyBinding(callOf(ctx), value), Labels: req.GetMetadata(),
	}}})
	if err != nil {
		return nil, err
	}
	st := r.GetRotation()
	return &hexrv1.RotateStageResponse{
		Path: st.GetPath(), Scope: st.GetScope(), Generation: st.GetGeneration(), Current: st.GetCurrent(), Pending: st.GetPending(),
		Metadata: st.GetLabels(), Replayed: replayed(r),
	}, nil
}

// RotateCommit makes the staged version current.
func (v *vaultService) RotateCommit(ctx context.Context, req *hexrv1.RotateCommitRequest) (*hexrv1.RotateCommitResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	commit := &fsmpb.RotateCommit{Path: string(s.path), Scope: s.scope.String(), Generation: req.GetGeneration(), Version: req.GetVersion()}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RotateCommit{RotateCommit: commit}})
	if err != nil {
		return nil, err
	}
	st := r.GetRotation()
	return &hexrv1.RotateCommitResponse{
		Path: st.GetPath(), Scope: st.GetScope(), Version: st.GetCurrent(), Previous: st.GetPrevious(),
		PreviousUntil: timestamp(st.GetPreviousUntil()), Replayed: replayed(r),
	}, nil
}

// RotateAbort discards the staged version and gives the lease back.
func (v *vaultService) RotateAbort(ctx context.Context, req *hexrv1.RotateAbortRequest) (*hexrv1.RotateAbortResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RotateAbort{RotateAbort: &fsmpb.RotateAbort{
		Path: string(s.path), Scope: s.scope.String(), Generation: req.GetGeneration(),
	}}})
	if err != nil {
		return nil, err
	}
	st := r.GetRotation()
	return &hexrv1.RotateAbortResponse{Path: st.GetPath(), Scope: st.GetScope(), Current: st.GetCurrent(), Replayed: replayed(r)}, nil
}

// SetRotation sets how often a secret is to be rotated.
func (v *vaultService) SetRotation(ctx context.Context, req *hexrv1.SetRotationRequest) (*hexrv1.SetRotationResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RotateSchedule{RotateSchedule: &fsmpb.RotateSchedule{
		Path: string(s.path), Scope: s.scope.String(), Period: int64(req.GetRotation().AsDuration()),
	}}})
	if err != nil {
		return nil, err
	}
	st := r.GetRotation()
	return &hexrv1.SetRotationResponse{
		Path: st.GetPath(), Scope: st.GetScope(), Rotation: period(st.GetPeriod()), RotationDueAt: timestamp(st.GetDueAt()), Replayed: replayed(r),
	}, nil
}
