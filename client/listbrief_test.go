package client

import (
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
)

// TestBriefListAtAnOlderNode: during an upgrade, any page can go to a node that refuses the option.
func TestBriefListAtAnOlderNode(t *testing.T) {
	t.Parallel()
	unknown := refusedWith(codes.InvalidArgument, "INVALID", "the request has a field that this node does not know")
	p := &pager{refusals: map[int]error{1: unknown}}
	if paths, err := p.list(t, ListOptions{Brief: true}); err != nil || !slices.Equal(paths, []string{"0", "1", "2"}) {
		t.Errorf("got %v and the error %v", paths, err)
	}
	p = &pager{refusals: map[int]error{0: unknown, 1: unknown}}
	if _, err := p.list(t, ListOptions{Brief: true}); !errors.Is(err, ErrInvalid) {
		t.Errorf("a list that is invalid for another reason gave %v", err)
	}
}
