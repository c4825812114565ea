package client

import (
	"context"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

// busy is a node that throttles its caller once, and then has the answer.
type busy struct {
	hexrv1.UnimplementedVaultServer
	asked atomic.Bool
}

func (b *busy) ListRequests(context.Context, *hexrv1.ListRequestsRequest) (*hexrv1.ListRequestsResponse, error) {
	if b.asked.CompareAndSwap(false, true) {
		return nil, status.Error(codes.ResourceExhausted, "too many requests")
	}
	return &hexrv1.ListRequestsResponse{Requests: []*hexrv1.SecretRequest{{Id: 7, State: hexrv1.SecretRequest_APPROVED}}}, nil
}

// TestAnswerOutlastsALimit: an agent that waits for a person, and asks too much meanwhile, still gets the answer.
func TestAnswerOutlastsALimit(t *testing.T) {
	t.Parallel()
	n := serveNode(t, &busy{}, func(*frames.Conn) {})
	c := &Client{cfg: Config{}.withDefaults(), members: newMembers([]*node{n})}
	if r, err := c.AwaitAnswer(t.Context(), &hexrv1.SecretRequest{Id: 7}); err != nil || r.GetState() != hexrv1.SecretRequest_APPROVED {
		t.Errorf("%v: %v", r, err)
	}
}
