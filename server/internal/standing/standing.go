// Package standing decides whether a quorum can rely on a member. The failure tolerance that operators see and the checks before a
// removal or a replacement all use it.
package standing

import (
	"context"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const askPause = 25 * time.Millisecond

// Standing is what a member's status says about its part in a quorum.
type Standing int

const (
	Down    Standing = iota // it does not answer, or its raft does not run
	Behind                  // it is catching up, or stuck
	KeepsUp                 // it has caught up and has the entry that Ask waited for, so a quorum can rely on it
)

// Of judges what Ask returned.
func Of(status *clusterpb.StatusResponse, err error) Standing {
	switch {
	case err != nil || status.RaftIsDown():
		return Down
	case status.GetCatchingUp():
		return Behind
	}
	return KeepsUp
}

// Ask returns a member's status, and sets CatchingUp in it unless the member's log reaches index before ctx ends. The index is
// fixed, so a member that keeps up reaches it under any load and any leader.
//
// The member's own word is not enough: it takes seconds to notice that it is stuck.
func Ask(ctx context.Context, index uint64, ask func() (*clusterpb.StatusResponse, error)) (*clusterpb.StatusResponse, error) {
	status, err := ask()
	for Of(status, err) == KeepsUp && status.GetLastIndex() < index {
		if ctx.Err() != nil {
			status.CatchingUp = true
			break
		}
		sleep.For(ctx, askPause)
		if newer, err := ask(); err == nil {
			status = newer
		}
	}
	return status, err
}
