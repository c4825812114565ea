package client

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

// commitOutage is a node with a version that an earlier rotator staged. It fails commits alone.
type commitOutage struct {
	hexrv1.UnimplementedVaultServer
	t    *testing.T
	code codes.Code
}

func (commitOutage) RotateBegin(context.Context, *hexrv1.RotateBeginRequest) (*hexrv1.RotateBeginResponse, error) {
	return &hexrv1.RotateBeginResponse{Generation: 2, Pending: 2, Resumed: true}, nil
}

func (commitOutage) RotateStage(context.Context, *hexrv1.RotateStageRequest) (*hexrv1.RotateStageResponse, error) {
	return &hexrv1.RotateStageResponse{Pending: 3}, nil
}

func (o commitOutage) RotateCommit(context.Context, *hexrv1.RotateCommitRequest) (*hexrv1.RotateCommitResponse, error) {
	return nil, status.Error(o.code, "an outage")
}

func (o commitOutage) RotateAbort(context.Context, *hexrv1.RotateAbortRequest) (*hexrv1.RotateAbortResponse, error) {
	o.t.Error("the staged version is destroyed")
	return &hexrv1.RotateAbortResponse{}, nil
}

// TestRotatorMeetsAnOutage: the rotator can't tell whether the staged version is current by now. It makes no other one, and
// leaves that one to the next rotator, since the service may accept nothing else.
func TestRotatorMeetsAnOutage(t *testing.T) {
	for code, want := range map[codes.Code]error{codes.Unavailable: ErrUnavailable, codes.Unauthenticated: ErrUnauthenticated} {
		n := serveNode(t, commitOutage{t: t, code: code}, func(calls *frames.Conn) {
			for call := readCall(calls); call != nil; call = readCall(calls) {
				answer(t, calls, answerTo(t, call))
			}
		})
		c := &Client{cfg: Config{Retries: 3}.withDefaults(), members: newMembers([]*node{n})}
		_, err := c.Rotate(t.Context(), "k", RotateOptions{Generate: func(context.Context) ([]byte, error) {
			return nil, errors.New("a value is made, though one was there")
		}})
		if !errors.Is(err, want) {
			t.Errorf("the rotation ended with %v", err)
		}
		if _, err := c.Rotate(t.Context(), "k", RotateOptions{Value: []byte("new")}); !errors.Is(err, want) {
			t.Errorf("a rotation that staged its own value ended with %v", err)
		}
	}
}

// TestRotateChecksTheLevelBeforeItGenerates: the node does not confirm the feature level that metadata needs.
func TestRotateChecksTheLevelBeforeItGenerates(t *testing.T) {
	n := serveNode(t, freshLease{}, func(*frames.Conn) {})
	c := &Client{cfg: Config{}.withDefaults(), members: newMembers([]*node{n})}
	for generates, metadata := range map[bool]map[string]string{true: nil, false: {"owner": "ann"}} {
		generated := false
		_, err := c.Rotate(t.Context(), "k", RotateOptions{Metadata: metadata, Generate: func(context.Context) ([]byte, error) {
			generated = true
			return []byte("new"), nil
		}})
		if err == nil || generated != generates {
			t.Errorf("with the metadata %v, Rotate generated a key: %v, and returned %v", metadata, generated, err)
		}
	}
}

// freshLease is a node that grants a rotation's lease, and refuses all other calls.
type freshLease struct {
	hexrv1.UnimplementedVaultServer
}

func (freshLease) RotateBegin(context.Context, *hexrv1.RotateBeginRequest) (*hexrv1.RotateBeginResponse, error) {
	return &hexrv1.RotateBeginResponse{Generation: 1}, nil
}

// slowCommit is a node that applies a commit, and answers it only after it has refused a renewal of the finished lease.
type slowCommit struct {
	hexrv1.UnimplementedVaultServer
	committed, refused chan struct{}
	once               *sync.Once
}

func (s slowCommit) RotateBegin(_ context.Context, req *hexrv1.RotateBeginRequest) (*hexrv1.RotateBeginResponse, error) {
	if req.GetGeneration() == 0 {
		return &hexrv1.RotateBeginResponse{Generation: 1}, nil
	}
	<-s.committed
	lost, _ := status.New(codes.Aborted, "this rotation has finished").WithDetails(&errdetails.ErrorInfo{Domain: "hexr", Reason: "ROTATION_LOST"})
	return nil, lost.Err()
}

func (slowCommit) RotateStage(context.Context, *hexrv1.RotateStageRequest) (*hexrv1.RotateStageResponse, error) {
	return &hexrv1.RotateStageResponse{Pending: 2}, nil
}

func (s slowCommit) RotateCommit(context.Context, *hexrv1.RotateCommitRequest) (*hexrv1.RotateCommitResponse, error) {
	s.once.Do(func() { close(s.committed) })
	<-s.refused
	return &hexrv1.RotateCommitResponse{Version: 2}, nil
}

// TestRenewalOvertakesCommit: a commit ends the lease, so a refused renewal does not mean that the rotation failed.
func TestRenewalOvertakesCommit(t *testing.T) {
	slow := slowCommit{committed: make(chan struct{}), refused: make(chan struct{}), once: &sync.Once{}}
	n := serveNode(t, slow, func(*frames.Conn) {})
	c := &Client{cfg: Config{}.withDefaults(), members: newMembers([]*node{n})}
	done, err := c.Rotate(t.Context(), "k", RotateOptions{
		Value: []byte("new"), Lease: 3 * time.Millisecond,
		Verify: func(leased context.Context, _ Secret) error {
			context.AfterFunc(leased, func() { close(slow.refused) })
			return nil
		},
	})
	if err != nil || done.Version != 2 {
		t.Errorf("a committed rotation returned version %d, %v", done.Version, err)
	}
}
