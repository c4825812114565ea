package client

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

func refusedWith(code codes.Code, reason, message string) error {
	s, _ := status.New(code, message).WithDetails(&errdetails.ErrorInfo{Domain: "hexr", Reason: reason})
	return s.Err()
}

// pager is a node with three pages of one secret. It refuses the calls whose numbers, from 0, are in refusals.
type pager struct {
	hexrv1.UnimplementedVaultServer
	refusals map[int]error

	mu    sync.Mutex
	asked []string // the page of each call
}

func (p *pager) List(_ context.Context, req *hexrv1.ListRequest) (*hexrv1.ListResponse, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	page, _ := strconv.Atoi(req.GetPageToken())
	p.asked = append(p.asked, strconv.Itoa(page))
	if err := p.refusals[len(p.asked)-1]; err != nil {
		return nil, err
	}
	resp := &hexrv1.ListResponse{Secrets: []*hexrv1.SecretInfo{{Path: strconv.Itoa(page)}}}
	if page < 2 {
		resp.NextPageToken = strconv.Itoa(page + 1)
	}
	return resp, nil
}

func (p *pager) list(t *testing.T, o ListOptions) (paths []string, _ error) {
	n := serveNode(t, p, func(*frames.Conn) {})
	c := &Client{cfg: Config{}.withDefaults(), members: newMembers([]*node{n})}
	for s, err := range c.List(t.Context(), o) {
		if err != nil {
			return paths, err
		}
		paths = append(paths, s.GetPath())
	}
	return paths, nil
}

func TestListResumesAtItsPage(t *testing.T) {
	t.Parallel()
	throttled := refusedWith(codes.ResourceExhausted, "RATE_LIMITED", "slow down")
	p := &pager{refusals: map[int]error{1: throttled, 2: throttled, 4: refusedWith(codes.Unavailable, "STOPPING", "the node stops")}}
	paths, err := p.list(t, ListOptions{})
	if err != nil || !slices.Equal(paths, []string{"0", "1", "2"}) || !slices.Equal(p.asked, []string{"0", "1", "1", "1", "2", "2"}) {
		t.Errorf("the list asked for the pages %v, and gave %v and the error %v", p.asked, paths, err)
	}
	p = &pager{refusals: map[int]error{0: throttled}}
	if _, err := p.list(t, ListOptions{}); !errors.Is(err, ErrThrottled) {
		t.Errorf("a list that has not begun gave %v", err)
	}
}
