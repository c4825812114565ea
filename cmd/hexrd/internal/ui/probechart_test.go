package ui

import (
	"testing"
	"time"
)

func TestFailedCallsAreOnNoLine(t *testing.T) {
	now := time.Unix(1000, 0)
	var c probeChart
	c.draw([]sample{
		{at: now.Add(-30 * time.Second), write: 10 * time.Millisecond, read: 100 * time.Millisecond},
		{at: now.Add(-20 * time.Second), write: 4 * time.Second, failed: true},
		{at: now.Add(-10 * time.Second), write: 10 * time.Millisecond, read: 10 * time.Millisecond},
		{at: now, write: 10 * time.Millisecond, read: 10 * time.Millisecond},
	}, now)
	if c.Read != "M300.0,60.0M500.0,90.0L600.0,90.0" || len(c.Failures) != 1 || c.Slowest != 100*time.Millisecond {
		t.Errorf("got %+v", c)
	}
}
