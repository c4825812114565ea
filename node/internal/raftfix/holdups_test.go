package raftfix

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWhichDisksKeepAFollowerWaiting(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		took, waited, every time.Duration
		want                bool
	}{
		"the leader's syncs take 0.5 s":      {2 * ms, 500 * ms, 600 * ms, true},
		"it stalls for 0.8 s of each second": {2 * ms, 800 * ms, time.Second, true},
		"it stalls for 3.3 s in every 10":    {2 * ms, 3300 * ms, 10 * time.Second, true},
		"its process was paused once":        {2 * ms, time.Hour, time.Hour, false},
		"its disk is a little slower":        {ms, 20 * ms, 25 * ms, false},
		"syncs take 1.0 and 0.7 s":           {700 * ms, 300 * ms, time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var h holdups
			got := false
			for end := time.Now().Add(12 * time.Second); time.Now().Before(end); time.Sleep(c.every) {
				h.record("n2", 1, c.took, c.waited)
				h.record("n2", 1, c.took, 0) // a quick sync in between
				got = h.keepsWaiting("n2", 1)
			}
			if got != c.want || h.keepsWaiting("n3", 1) || h.keepsWaiting("n2", 2) {
				t.Errorf("%s: got %t, or the waits count for another follower or term", name, got)
			}
			if time.Sleep(holdupWindow); h.keepsWaiting("n2", 1) {
				t.Errorf("%s: old waits still count", name)
			}
		})
	}
}
