package client

import (
	"context"
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

// lenient is a node that takes any batch.
type lenient struct {
	hexrv1.UnimplementedVaultServer
}

func (lenient) BatchGet(context.Context, *hexrv1.BatchGetRequest) (*hexrv1.BatchGetResponse, error) {
	return &hexrv1.BatchGetResponse{}, nil
}

func TestOversizedRequestsAreInvalid(t *testing.T) {
	t.Parallel()
	c := &Client{cfg: Config{}.withDefaults(), members: newMembers([]*node{serveNode(t, lenient{}, func(*frames.Conn) {})})}
	expectRefusal := func(what string, err error) {
		if !errors.Is(err, ErrInvalid) || reasonOf(err) != "BODY_TOO_LARGE" {
			t.Errorf("%s: %v", what, err)
		}
	}
	largest := &hexrv1.BatchGetRequest{Scope: strings.Repeat("x", hexrv1.MaxRequestSize)}
	largest.Scope = largest.GetScope()[proto.Size(largest)-hexrv1.MaxRequestSize:]
	longest := &hexrv1.BatchGetRequest{Paths: make([]string, hexrv1.MaxRequestElements)}
	for what, req := range map[string]*hexrv1.BatchGetRequest{"bytes": largest, "elements": longest} {
		if _, err := c.vault().BatchGet(t.Context(), req); err != nil {
			t.Errorf("%s at the limit: %v", what, err)
		}
		req.Scope += "x"
		_, err := c.vault().BatchGet(t.Context(), req)
		expectRefusal(what, err)
	}
	expectRefusal("a stream", c.Watch(t.Context(), WatchOptions{Prefix: largest.GetScope()}, nil))
}
