package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

// stuck is a node that never answers a get in a session, nor a list over gRPC. It answers probes, so the client
// keeps its connections.
type stuck struct {
	hexrv1.UnimplementedVaultServer
	ctx   context.Context
	begun chan context.Context
}

func (s stuck) List(ctx context.Context, _ *hexrv1.ListRequest) (*hexrv1.ListResponse, error) {
	s.begun <- ctx
	<-ctx.Done()
	return nil, ctx.Err()
}

func (s stuck) session(calls *frames.Conn) {
	under := map[uint64]context.CancelFunc{}
	for {
		call := &hexrv1.Call{}
		if calls.Read(call) != nil {
			for _, cancel := range under { // a connection that ends ends its calls
				cancel()
			}
			return
		}
		for _, id := range call.GetCancelled() {
			under[id]()
		}
		switch call.GetMethod() {
		case hexrv1.Vault_WhoAmI_FullMethodName:
			_ = calls.Write(&hexrv1.Answer{Id: call.GetId()})
		case hexrv1.Vault_Get_FullMethodName:
			var ctx context.Context
			ctx, under[call.GetId()] = context.WithCancel(s.ctx)
			s.begun <- ctx
		}
	}
}

func stuckNode(t *testing.T, begun chan context.Context) *node {
	t.Helper()
	s := stuck{ctx: context.WithoutCancel(t.Context()), begun: begun}
	return serveNode(t, s, s.session)
}

var stuckCalls = map[string]func(context.Context, *Client) error{
	"in a session": func(ctx context.Context, c *Client) error {
		_, err := c.Get(ctx, "db/password")
		return err
	},
	"over gRPC": func(ctx context.Context, c *Client) error {
		for _, err := range c.List(ctx, ListOptions{}) {
			return err
		}
		return nil
	},
}

// A try ends after its time, at the node too, and the next node is asked; the call
// ends after its own time, as one that was late.
func TestStuckNodes(t *testing.T) {
	for name, call := range stuckCalls {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const nodes = 3
				begun := make(chan context.Context, 100)
				var all []*node
				for range nodes {
					all = append(all, stuckNode(t, begun))
				}
				c := &Client{cfg: Config{Timeout: 3 * time.Second, AttemptTimeout: 300 * time.Millisecond}.withDefaults(), members: newMembers(all)}
				begin := time.Now()
				err := call(t.Context(), c)
				if !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("the call ended with %v", err)
				}
				if took := time.Since(begin); took < 900*time.Millisecond {
					t.Errorf("the call ended after %v: not every node was asked", took)
				}
				if n := len(begun); n < nodes {
					t.Errorf("%d nodes were asked", n)
				}
				for len(begun) > 0 {
					select {
					case <-(<-begun).Done():
					case <-time.After(time.Minute):
						t.Fatal("a node was not told of a call's end")
					}
				}
			})
		})
	}
}

// Who calls with a deadline gets its own end, not that of a try.
func TestCallersDeadline(t *testing.T) {
	for _, call := range stuckCalls {
		begun := make(chan context.Context, 100)
		c := &Client{cfg: Config{}.withDefaults(), members: newMembers([]*node{stuckNode(t, begun)})}
		for takes := 200 * time.Millisecond; len(begun) == 0; takes *= 2 { // until it gets to the node in time
			ctx, cancel := context.WithTimeout(t.Context(), takes)
			err := call(ctx, c)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("the call ended with %v", err)
			}
		}
		if n := len(begun); n != 1 {
			t.Errorf("%d tries", n)
		}
	}
}
