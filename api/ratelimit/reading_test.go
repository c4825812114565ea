package ratelimit

import (
	"context"
	"testing"

	"github.com/hexrdev/hexrd/internal/overload"
)

// TestOnlyAWaitToReadIsThrottling: a caller is not blamed for a call that had ended before the node reached it.
func TestOnlyAWaitToReadIsThrottling(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 { // select chooses at random
		l, err := New()
		if err != nil {
			t.Fatal(err)
		}
		for range MaxReading + 1 {
			p, _, err := l.Begin("a", nil, overload.Share{})
			if err != nil {
				t.Fatal(err)
			}
			_ = p.BeginReading(ended)
		}
		if refused := l.TakeRefused(); len(refused) != 1 || refused[0].Count != 1 {
			t.Fatalf("of %d calls, these count as throttled: %v", MaxReading+1, refused)
		}
	}
}
