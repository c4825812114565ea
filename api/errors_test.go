package api

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/internal/refusal"
)

// TestOtherNodesErrorsStayHere: when the connection to another node breaks, the caller doesn't get its
// status, whose text holds addresses.
func TestOtherNodesErrorsStayHere(t *testing.T) {
	broken := fmt.Errorf("%w: call: %w", refusal.UnknownOutcome, status.Error(codes.Internal, "read tcp 10.0.0.1:7443"))
	got := status.Convert(grpcStatus(broken, nil))
	if got.Code() != codes.Unavailable || strings.Contains(got.Message(), "10.0.0.1") || len(got.Details()) != 1 {
		t.Errorf("the answer is %s: %s, %v", got.Code(), got.Message(), got.Details())
	}
	own := status.Error(codes.NotFound, "of a service of this node")
	if got := status.Convert(grpcStatus(own, nil)); got.Code() != codes.NotFound {
		t.Error("a status of this node was replaced")
	}
}

// TestCodesHaveTheirGRPCNames: clients read the code of an error in a session or a batch with gRPC's own parser.
func TestCodesHaveTheirGRPCNames(t *testing.T) {
	for want := codes.Canceled; want <= codes.Unauthenticated; want++ {
		name := errorMessage(refusal.New(want, "", ""), "").GetCode()
		var got codes.Code
		if err := got.UnmarshalJSON([]byte(`"` + name + `"`)); err != nil || got != want {
			t.Errorf("%s is called %q", want, name)
		}
	}
}
