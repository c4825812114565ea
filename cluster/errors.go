package cluster

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// refused is a refusal on its way to another node. The API's metrics see the refusal, and gRPC sends its status.
type refused struct{ why *refusal.Error }

func (r refused) Error() string { return r.why.Error() }
func (r refused) Unwrap() error { return r.why }

func (r refused) GRPCStatus() *status.Status {
	st := status.New(r.why.Code, r.why.Message)
	detail := &clusterpb.Refusal{Reason: r.why.Reason, LeaderId: r.why.LeaderID, LeaderAddress: r.why.LeaderAddress}
	if with, err := st.WithDetails(detail); err == nil {
		return with
	}
	return st
}

// toStatus is what the Peer service answers with. An error that is no refusal says nothing about what was done: the outcome is unknown.
func toStatus(err error) error {
	if _, own := err.(interface{ GRPCStatus() *status.Status }); own || err == nil { // a wrapped status came from another node
		return err
	}
	why := refusal.UnknownOutcome
	errors.As(err, &why)
	return refused{why}
}

// fromStatus returns the other node's refusal unchanged, and UnknownOutcome for any other error of a call.
func fromStatus(err error) error {
	if err == nil {
		return nil
	}
	st := status.Convert(err)
	for _, detail := range st.Details() {
		if r, ok := detail.(*clusterpb.Refusal); ok {
			return &refusal.Error{Code: st.Code(), Reason: r.GetReason(), Message: st.Message(), LeaderID: r.GetLeaderId(), LeaderAddress: r.GetLeaderAddress()}
		}
	}
	return fmt.Errorf("%w: call to a node: %w", refusal.UnknownOutcome, err)
}
