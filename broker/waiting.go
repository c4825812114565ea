package broker

import (
	"sync"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

const (
	// maxWaiting is what a node allows one agent by default. If many more uses waited for an overloaded cluster, they would time
	// out and move from node to node, and no node would see its backlog grow and shed.
	maxWaiting = 1024
	// minWaitingShare keeps a crowd of made-up tokens from shrinking the agents' shares to nothing.
	minWaitingShare = 16
)

var errTooManyWaiting = &client.Error{Code: codes.ResourceExhausted, Reason: "TOO_MANY_IN_FLIGHT",
	Message: "too many of this agent's requests are waiting for the cluster: retry later, and check the cluster with `hexrd status`"}

// waitingUses bounds the uses that the cluster has not decided yet. Beyond maxWaiting, each front still gets an equal share of that
// number, so busy agents cannot lock out quiet ones. It knows a front by its token, so no caller can take another's share.
// The zero value is ready to use.
type waitingUses struct {
	mu      sync.Mutex
	all     int
	byToken map[string]int
}

// enter counts a use until leave is called, or reports that it has no room.
func (w *waitingUses) enter(token string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all >= maxWaiting && w.byToken[token] >= max(minWaitingShare, maxWaiting/len(w.byToken)) {
		return false
	}
	if w.byToken == nil {
		w.byToken = map[string]int{}
	}
	w.all++
	w.byToken[token]++
	return true
}

func (w *waitingUses) leave(token string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all--
	if w.byToken[token]--; w.byToken[token] == 0 {
		delete(w.byToken, token)
	}
}
