package membership_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

// slowVoters is a leader whose followers store each entry after a delay. n2 is the quicker one.
type slowVoters struct {
	*voters
	delay        map[string]time.Duration
	stalledUntil time.Time // n3 stores nothing before

	mu   sync.Mutex
	sent []time.Time
}

func (v *slowVoters) CatchUp(context.Context) error {
	v.mu.Lock()
	v.sent = append(v.sent, time.Now())
	v.mu.Unlock()
	time.Sleep(v.delay["n2"])
	return nil
}

func (v *slowVoters) Report() *clusterpb.StatusResponse {
	return &clusterpb.StatusResponse{LastIndex: v.lastIndex("n1")}
}

func (v *slowVoters) lastIndex(id string) (index uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	stalled := id == "n3" && time.Now().Before(v.stalledUntil)
	for _, sent := range v.sent {
		if !stalled && time.Since(sent) >= v.delay[id] {
			index++
		}
	}
	return index
}

// TestSlowDiskIsNoQuorum: without n2, the leader would lose its lease during each of n3's syncs.
func TestSlowDiskIsNoQuorum(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		n2, n3, stall time.Duration
		safe          bool
	}{
		"200 ms syncs":              {200 * ms, 200 * ms, 0, true},
		"two of them, under load":   {0, 400 * ms, 0, true},
		"one slow sync":             {0, 0, 700 * ms, true},
		"1.2 s syncs":               {0, 1200 * ms, 0, false},
		"not much slower than n2's": {400 * ms, 600 * ms, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := &slowVoters{
				voters: &voters{ids: []string{"n1", "n2", "n3"}},
				delay:  map[string]time.Duration{"n2": c.n2, "n3": c.n3}, stalledUntil: time.Now().Add(c.stall),
			}
			n1 := serviceOf(v.voters, nil)
			n1.Replica, n1.Peers = v, others{status: func(id string) (*clusterpb.StatusResponse, error) {
				return &clusterpb.StatusResponse{Role: "follower", LastIndex: v.lastIndex(id)}, nil
			}}
			if _, err := n1.CheckRemoval(t.Context(), "n2"); (err == nil) != c.safe {
				t.Errorf("%s: %v", name, err)
			}
			if _, err := n1.CheckRemoval(t.Context(), "n3"); err != nil {
				t.Errorf("%s: the slow node can't be removed: %v", name, err)
			}
		})
	}
}
