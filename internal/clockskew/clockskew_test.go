package clockskew

import (
	"math"
	"testing"
	"time"
)

func TestClockIsComparedWithTheLowerMedian(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		clock  time.Duration
		voters []time.Duration
		skew   time.Duration
		wrong  bool
	}{
		{60 * s, []time.Duration{60 * s}, 0, false},
		{5 * s, []time.Duration{5 * s, 0, 0}, 5 * s, false},
		{-6 * s, []time.Duration{0, -6 * s, 0}, -6 * s, true},
		{0, []time.Duration{60 * s, 0}, 0, false},
		{60 * s, []time.Duration{60 * s, 0}, 60 * s, true},
		{0, []time.Duration{0, -60 * s, 0, -60 * s, -60 * s}, 60 * s, true},
		{math.MaxInt64, []time.Duration{math.MinInt64}, math.MaxInt64, true},
	} {
		if skew, wrong := Of(c.clock, c.voters), IsWrong(c.clock, c.voters); skew != c.skew || wrong != c.wrong {
			t.Errorf("%s among %s: off by %s, wrong: %t", c.clock, c.voters, skew, wrong)
		}
	}
}
