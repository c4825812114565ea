package standing

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

func TestWhichMembersKeepUp(t *testing.T) {
	type status = clusterpb.StatusResponse
	const index, limit = 100_000, 2 * time.Second
	for name, c := range map[string]struct {
		first, later *status // nil: no answer
		want         Standing
		takes        time.Duration
	}{
		"up to date":         {first: &status{LastIndex: index}, want: KeepsUp},
		"in an election":     {first: &status{LastIndex: index, Role: "candidate"}, want: KeepsUp},
		"busy":               {first: &status{LastIndex: 1}, later: &status{LastIndex: index}, want: KeepsUp, takes: time.Second},
		"stuck, and unaware": {first: &status{LastIndex: index - 1}, later: &status{LastIndex: index - 1}, want: Behind, takes: limit},
		"falls silent":       {first: &status{LastIndex: 1}, want: Behind, takes: limit},
		"catching up":        {first: &status{LastIndex: 1, CatchingUp: true}, want: Behind},
		"starting":           {first: &status{Role: "starting", CatchingUp: true}, want: Down},
		"unreachable":        {want: Down},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			began := time.Now()
			got := Of(Ask(ctx, index, func() (*status, error) {
				answer := c.first
				if time.Since(began) >= time.Second {
					answer = c.later
				}
				if answer == nil {
					return nil, refusal.NotReached
				}
				return answer, nil
			}))
			if got != c.want || time.Since(began) != c.takes {
				t.Errorf("%s: %d after %s, want %d after %s", name, got, time.Since(began), c.want, c.takes)
			}
		})
	}
}
